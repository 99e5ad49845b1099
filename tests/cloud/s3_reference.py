"""What Amazon would answer: moto's answer, corrected where moto deviates from Amazon's API reference.

A correction never sees an answer of Seedbed. Quotations are from the reference, as botocore ships it.
"""

import collections
import hashlib
import urllib.parse

import boto3
import botocore.config
import botocore.exceptions
import botocore.handlers
from s3_calls import ALGORITHMS, FUTURE, PAST, Call
from s3_wire import checksum

# Only whether an answer has these can be compared.
OWN_TO_A_SERVER = {"LastModified", "CreationDate", "Initiated", "Owner", "Initiator", "Location"}
CHECKSUMS = {f"Checksum{algorithm}" for algorithm in ALGORITHMS}
CONDITIONS = {"IfMatch", "IfNoneMatch", "IfModifiedSince", "IfUnmodifiedSince"}
READS = ("get_object", "head_object")
DEVIATIONS = []


def client(endpoint, **config):
    moto = boto3.session.Session().client(
        "s3", endpoint_url=endpoint, region_name="us-east-1", aws_access_key_id="any", aws_secret_access_key="any",
        config=botocore.config.Config(retries={"total_max_attempts": 1}, proxies={}, **config))
    # See the deviation `encoding_is_partial`.
    for action in ("ListObjects", "ListObjectsV2", "ListObjectVersions"):
        moto.meta.events.unregister(f"before-parameter-build.s3.{action}", botocore.handlers.set_list_objects_encoding_type_url)
    return moto


def ask(client, call):
    """The answer of a server, in a form that can be compared."""
    try:
        answer = getattr(client, call.action)(**call.arguments)
    except botocore.exceptions.ClientError as error:
        return {"Status": error.response["ResponseMetadata"]["HTTPStatusCode"], "Error": error.response["Error"]["Code"]}
    answer["Status"] = answer.pop("ResponseMetadata")["HTTPStatusCode"]
    answer |= answer.pop("CopyObjectResult", {}) | answer.pop("CopyPartResult", {})
    if "Body" in answer:
        answer["Body"] = hashlib.sha256(answer["Body"].read()).hexdigest()
    if "Deleted" in answer:
        answer["Deleted"].sort(key=lambda deleted: deleted["Key"])
    return comparable(answer)


def comparable(value):
    """An empty field says the same as a missing one."""
    if isinstance(value, list):
        return [comparable(item) for item in value]
    if not isinstance(value, dict):
        return value
    fields = {name: field if name == "Metadata" else comparable(field) for name, field in value.items()}
    return {name: name in OWN_TO_A_SERVER or field for name, field in fields.items() if field not in ("", None, [], {})}


class Reference:
    def __init__(self, endpoint):
        self.moto = client(endpoint)
        self.moto_without_checksums = client(
            endpoint, request_checksum_calculation="when_required", response_checksum_validation="when_required")
        # How often each deviation has changed an answer or a call.
        self.corrections = collections.Counter()
        # What moto forgets: the checksums of the parts of each upload, and the parts of each multipart object.
        self.part_checksums, self.parts = collections.defaultdict(dict), {}

    def answer(self, call, depth=0):
        """Each deviation is a layer around moto. The first one is the outermost."""
        if depth == len(DEVIATIONS):
            return ask(self.moto, call)
        actions, correct = DEVIATIONS[depth]
        if call.action not in actions:
            return self.answer(call, depth + 1)
        heard, is_unchanged = [], True

        def inner(**arguments):
            nonlocal is_unchanged
            is_unchanged &= bool(heard) or arguments == call.arguments
            heard.append(self.answer(Call(call.action, arguments), depth + 1))
            return heard[-1]

        answer = correct(self, call.arguments, inner, call.action)
        if answer is None:
            return heard[0] if heard else self.answer(call, depth + 1)
        answer = comparable(answer)
        self.corrections[correct.__name__] += heard[:1] != [answer] or not is_unchanged
        return answer

    def ask(self, action, **arguments):
        return ask(self.moto, Call(action, arguments))

    def head(self, target):
        return self.ask("head_object", Bucket=target["Bucket"], Key=target["Key"])

    def checksum(self, target):
        """The fields for the checksum of an object, as GetObject has them."""
        answer = self.ask("get_object", Bucket=target["Bucket"], Key=target["Key"], ChecksumMode="ENABLED")
        own = only(answer, *CHECKSUMS)
        return own and own | type_of_checksum(answer["ETag"])

    def upload(self, target):
        uploads = self.ask("list_multipart_uploads", Bucket=target["Bucket"]).get("Uploads", [])
        return next((upload for upload in uploads if upload["UploadId"] == target["UploadId"]), None)

    def content(self, target):
        return self.moto_without_checksums.get_object(Bucket=target["Bucket"], Key=target["Key"])["Body"].read()


def deviation(*actions):
    """Registers a correction for these actions. It returns the right answer, or None where moto is right."""

    def register(correct):
        DEVIATIONS.append((actions, correct))
        return correct

    return register


def error(status, code, action=None):
    # The answer to HEAD has no body, and so no code.
    return {"Status": status, "Error": str(status) if action == "head_object" else code}


def without(fields, *names):
    return {name: value for name, value in fields.items() if name not in names}


def only(fields, *names):
    return {name: value for name, value in fields.items() if name in names}


def type_of_checksum(tag):
    return {"ChecksumType": "COMPOSITE" if "-" in tag else "FULL_OBJECT"}


def failed(answer):
    return "Error" in answer


def evaluate(conditions, tag):
    """The status that the conditions of a read lead to (RFC 9110, section 13.2.2). All objects are from between the two dates."""
    holds = conditions["IfMatch"] == tag if "IfMatch" in conditions else conditions.get("IfUnmodifiedSince") != PAST
    is_known = conditions["IfNoneMatch"] == tag if "IfNoneMatch" in conditions else conditions.get("IfModifiedSince") == FUTURE
    return 412 if not holds else 304 if is_known else 200


# Conditions


@deviation(*READS)
def date_overrules_tag(reference, asked, moto, action):
    """With `If-Match` true and `If-Unmodified-Since` false, "S3 returns 200 OK". RFC 9110 says the same of the other pair."""
    pairs = (("IfMatch", "IfUnmodifiedSince"), ("IfNoneMatch", "IfModifiedSince"))
    if overruled := [date for tag, date in pairs if tag in asked and date in asked]:
        moto(**asked)
        return moto(**without(asked, *overruled))


@deviation("copy_object")
def conditions_on_the_source_are_ignored(reference, asked, moto, action):
    """Moto knows only one of the four headers `x-amz-copy-source-if-...`."""
    conditions = {name: asked[f"CopySource{name}"] for name in CONDITIONS if f"CopySource{name}" in asked}
    if conditions and not failed(source := reference.head(asked["CopySource"])) and evaluate(conditions, source["ETag"]) != 200:
        return error(412, "PreconditionFailed")


@deviation("copy_object", "complete_multipart_upload")
def conditions_on_the_target_are_ignored(reference, asked, moto, action):
    """Both actions take `If-Match` and `If-None-Match` as PutObject does."""
    if not asked.keys() & CONDITIONS or failed(reference.ask("head_bucket", Bucket=asked["Bucket"])):
        return None
    if action == "copy_object" and failed(reference.head(asked["CopySource"])):
        return None
    target = reference.head(asked)
    if "IfMatch" in asked and failed(target):
        return error(404, "NoSuchKey")
    if not failed(target) and asked.get("IfMatch") != target["ETag"]:
        return error(412, "PreconditionFailed")


# Checksums


@deviation("put_object", "copy_object", *READS)
def type_of_checksum_is_missing(reference, asked, moto, action):
    """`ChecksumType` comes with each checksum of an object. "For PutObject uploads, the checksum type is always FULL_OBJECT"."""
    if (answer := moto(**asked)).keys() & CHECKSUMS:
        return answer | type_of_checksum(answer["ETag"])


@deviation(*READS, "get_object_attributes")
def type_comes_without_a_checksum(reference, asked, moto, action):
    """Moto keeps the type of an upload like metadata. It also has one where Amazon adds a CRC64NVME, which Seedbed does not."""
    answer = moto(**asked)
    if not answer.get("Checksum", answer).keys() & CHECKSUMS:
        return without(answer, "Checksum", "ChecksumType")


@deviation(*READS)
def whole_range_has_a_checksum(reference, asked, moto, action):
    """The reference is silent. Seedbed sends the checksum of an object only if the request has no range."""
    answer = moto(**asked)
    if ("ContentRange" in answer or "PartNumber" in asked) and "PartsCount" not in answer:
        return without(answer, *CHECKSUMS, "ChecksumType")


@deviation("head_object")
def head_differs_from_get(reference, asked, moto, action):
    """The answer to HEAD "is identical to the GET response except that there is no response body". In moto, it ignores the
    parameters `response-...`, and lacks the number of parts behind a composite checksum."""
    if not failed(answer := moto(**asked)):
        fields = ["ContentType", "CacheControl", *(["ChecksumType", *CHECKSUMS] if "ChecksumMode" in asked else [])]
        return answer | only(reference.answer(Call("get_object", asked)), *fields)


@deviation("complete_multipart_upload")
def completion_lacks_the_checksum(reference, asked, moto, action):
    """`CompleteMultipartUploadResult` has the checksum of the object."""
    if not failed(answer := moto(**asked)):
        return answer | reference.checksum(asked)


@deviation("create_multipart_upload")
def upload_lacks_the_type_of_checksum(reference, asked, moto, action):
    """An upload whose request names no type has a composite checksum, unless its algorithm is CRC64NVME."""
    if "ChecksumAlgorithm" in asked:
        return moto(**asked, ChecksumType="COMPOSITE")


@deviation("list_objects", "list_objects_v2", "list_object_versions")
def listing_lacks_checksums(reference, asked, moto, action):
    """`Object` and `ObjectVersion` have `ChecksumAlgorithm` and `ChecksumType`."""
    answer = moto(**asked)
    if not only(answer, "Contents", "Versions"):
        return None
    known = {item["Key"]: item for item in reference.ask("list_objects_v2", Bucket=asked["Bucket"])["Contents"]}

    def described(item):
        own = only(known[item["Key"]], "ChecksumAlgorithm")
        return item | (own and own | type_of_checksum(item["ETag"]))

    return answer | {field: [*map(described, items)] for field, items in only(answer, "Contents", "Versions").items()}


@deviation("get_object_attributes")
def attributes_lack_type_and_parts(reference, asked, moto, action):
    """The answer has `ChecksumType`, and `ObjectParts` for a multipart object. Seedbed also lists parts that have no checksum,
    as Amazon does in directory buckets."""
    if failed(answer := moto(**asked)):
        return None
    tag = reference.head(asked)["ETag"]
    if "Checksum" in answer:
        answer = answer | {"Checksum": answer["Checksum"] | type_of_checksum(tag)}
    parts = reference.parts.get((asked["Bucket"], asked["Key"], tag))
    if parts and "ObjectParts" in asked["ObjectAttributes"]:
        page = {"PartNumberMarker": 0, "NextPartNumberMarker": parts[-1]["PartNumber"], "MaxParts": 1000, "IsTruncated": False}
        answer = answer | {"ObjectParts": page | {"TotalPartsCount": len(parts), "Parts": parts}}
    return answer


# Ranges, copies and deletions


@deviation(*READS)
def reversed_range_is_refused(reference, asked, moto, action):
    """Such a range is invalid, and not unsatisfiable (RFC 9110, section 14.1.1). Moto ignores it only within the object."""
    first, last = asked.get("Range", "-").removeprefix("bytes=").split("-")
    if first and last and int(first) > int(last):
        moto(**asked)
        return moto(**without(asked, "Range"))


@deviation(*READS)
def empty_part_has_a_range(reference, asked, moto, action):
    """Moto sends a range such as `bytes 0--1/0`, which HTTP does not have."""
    if "PartNumber" in asked and (answer := moto(**asked)).get("ContentLength") == 0:
        return without(answer, "ContentRange") | {"Status": 200}


@deviation("get_object")
def missing_part_has_no_code(reference, asked, moto, action):
    """Amazon's code is `InvalidPartNumber`."""
    if "PartNumber" in asked and moto(**asked)["Status"] == 416:
        return error(416, "InvalidPartNumber")


@deviation("copy_object")
def copy_keeps_the_parts(reference, asked, moto, action):
    """A copy is made "in a single atomic action". It has no parts, and a checksum of its whole content."""
    source = reference.head(asked["CopySource"])
    if "-" not in source.get("ETag", "") or failed(answer := moto(**asked)):
        return None
    kept = ("Metadata", "ContentType", "CacheControl", "ContentEncoding", "ContentDisposition", "ContentLanguage", "Expires")
    algorithm = next((name.removeprefix("Checksum") for name in answer.keys() & CHECKSUMS), None)
    whole = only(asked, "Bucket", "Key") | only(reference.head(asked), *kept) | {"Body": reference.content(asked)}
    if algorithm:
        return answer | only(reference.ask("put_object", **whole, ChecksumAlgorithm=algorithm), *CHECKSUMS)
    ask(reference.moto_without_checksums, Call("put_object", whole))
    return answer


@deviation("copy_object")
def target_is_checked_before_source(reference, asked, moto, action):
    """The reference does not say which error comes first if both are missing. Seedbed looks at the source first."""
    if moto(**asked).get("Error") == "NoSuchBucket" and failed(source := reference.ask("get_object", **asked["CopySource"])):
        return source


@deviation("copy_object")
def new_checksum_is_no_change(reference, asked, moto, action):
    """A copy onto itself is Amazon's way to give an object another checksum."""
    if "ChecksumAlgorithm" in asked and only(asked, "Bucket", "Key") == asked["CopySource"]:
        return moto(**asked) if asked.get("MetadataDirective") == "REPLACE" else moto(**asked, StorageClass="STANDARD")


@deviation("delete_objects")
def quiet_is_ignored(reference, asked, moto, action):
    """The reference: "In quiet mode the response includes only keys where the delete operation encountered an error"."""
    if asked["Delete"].get("Quiet"):
        return without(moto(**asked), "Deleted")


# Multipart uploads


@deviation("upload_part", "upload_part_copy")
def unknown_upload_is_a_crash(reference, asked, moto, action):
    """The code is `NoSuchUpload`. Moto answers 500."""
    if asked["PartNumber"] <= 10_000 and not reference.upload(asked):
        return error(404, "NoSuchUpload")


@deviation("upload_part_copy")
def source_of_a_part_is_not_checked(reference, asked, moto, action):
    """A missing source is `NoSuchKey`. A range must lie within the source. The reference names no code for that, and Ceph's
    `test_multipart_copy_invalid_range` demands `InvalidRange`."""
    source = reference.ask("get_object_attributes", **asked["CopySource"], ObjectAttributes=["ObjectSize"])
    if failed(source):
        return source
    if "CopySourceRange" in asked and int(asked["CopySourceRange"].split("-")[1]) >= source["ObjectSize"]:
        return error(416, "InvalidRange")


@deviation("upload_part", "upload_part_copy")
def copied_part_lacks_its_checksum(reference, asked, moto, action):
    """`CopyPartResult` has the checksum "if the multipart upload request was created with" its algorithm."""
    if failed(answer := moto(**asked)):
        return None
    if action == "upload_part_copy" and (algorithm := reference.upload(asked).get("ChecksumAlgorithm")):
        content = reference.content(asked["CopySource"])
        first, last = map(int, asked.get("CopySourceRange", f"0-{len(content)}").removeprefix("bytes=").split("-"))
        answer = answer | {f"Checksum{algorithm}": checksum(algorithm, content[first:last + 1])}
    reference.part_checksums[asked["UploadId"]][asked["PartNumber"]] = only(answer, *CHECKSUMS)
    return answer


def all_parts(reference, target):
    parts = reference.ask("list_parts", **only(target, "Bucket", "Key", "UploadId")).get("Parts", [])
    return [part | reference.part_checksums[target["UploadId"]][part["PartNumber"]] for part in parts]


@deviation("complete_multipart_upload")
def order_of_parts_is_not_checked(reference, asked, moto, action):
    """`InvalidPartOrder`: "The list of parts was not in ascending order". Of several errors, Seedbed's first one counts."""
    named = asked["MultipartUpload"]["Parts"]
    numbers = [part["PartNumber"] for part in named]
    if not reference.upload(asked):
        return error(404, "NoSuchUpload")
    if numbers != sorted(numbers):
        return error(400, "InvalidPartOrder")
    parts = [without(part, "ETag", "LastModified") for part in all_parts(reference, asked) if part["PartNumber"] in numbers]
    if len(parts) < len(numbers):
        return error(400, "InvalidPart")
    if not failed(answer := moto(**asked)):
        reference.parts[asked["Bucket"], asked["Key"], answer["ETag"]] = parts


@deviation("complete_multipart_upload")
def completion_has_a_version(reference, asked, moto, action):
    """`VersionId` is there only "in case the bucket has versioning turned on"."""
    return without(moto(**asked), "VersionId")


@deviation("list_parts")
def marker_of_parts_is_an_index(reference, asked, moto, action):
    """The marker is a number: "Only parts with higher part numbers will be listed". Moto also leaves out the checksums."""
    if not failed(answer := moto(**asked)):
        later = [part for part in all_parts(reference, asked) if part["PartNumber"] > asked.get("PartNumberMarker", 0)]
        page = later[:asked.get("MaxParts", 1000)]
        return answer | only(reference.upload(asked), "ChecksumAlgorithm", "ChecksumType") | {
            "Parts": page, "IsTruncated": len(page) < len(later), "NextPartNumberMarker": page[-1]["PartNumber"] if page else 0}


@deviation("list_multipart_uploads")
def uploads_are_not_sorted_or_paged(reference, asked, moto, action):
    """They are sorted by key and then by time. Moto ignores the delimiter, the markers and the limit."""
    if failed(answer := moto(**asked)):
        return None
    prefix, delimiter, limit = asked.get("Prefix", ""), asked.get("Delimiter"), asked.get("MaxUploads", 1000)
    items = {}
    for upload in sorted(answer.get("Uploads", []), key=lambda upload: upload["Key"]):
        before, found, _ = upload["Key"][len(prefix):].partition(delimiter or "\0")
        items[(prefix + before + found, None) if found else (upload["Key"], upload["UploadId"])] = upload
    names, marker = [*items], (asked.get("KeyMarker"), asked.get("UploadIdMarker"))
    later = names[names.index(marker) + 1:] if marker in names else [name for name in names if name[0] > (marker[0] or "")]
    page = later[:limit]
    last_key, last_id = page[-1] if page else (None, None)
    return answer | only(asked, "Prefix", "Delimiter", "KeyMarker", "UploadIdMarker") | {
        "Uploads": [items[key, id] for key, id in page if id], "CommonPrefixes": [{"Prefix": key} for key, id in page if not id],
        "MaxUploads": limit, "IsTruncated": 0 < limit < len(later), "NextKeyMarker": last_key, "NextUploadIdMarker": last_id}


# Listings


@deviation("list_buckets")
def buckets_are_not_sorted(reference, asked, moto, action):
    """Amazon sorts them by name. "If Prefix was sent with the request, it is included in the response"."""
    answer = moto(**asked)
    buckets = [bucket for bucket in answer.get("Buckets", []) if bucket["Name"].startswith(asked["Prefix"])]
    return answer | {"Prefix": asked["Prefix"], "Buckets": sorted(buckets, key=lambda bucket: bucket["Name"])}


@deviation("list_objects")
def prefix_is_not_encoded(reference, asked, moto, action):
    """`encoding-type=url` applies to `Prefix`, too. It is the one field that boto3 does not decode."""
    if not failed(answer := moto(**asked)):
        return answer | {"Prefix": urllib.parse.quote(answer.get("Prefix", ""))}


@deviation("list_objects", "list_objects_v2", "list_object_versions")
def encoding_is_partial(reference, asked, moto, action):
    """Moto encodes some fields and not others, so its client does not ask for `encoding-type=url`. That of Seedbed does."""
    if not failed(answer := moto(**asked)):
        return answer | {"EncodingType": "url"}


@deviation("list_objects", "list_objects_v2")
def markers_are_not_echoed(reference, asked, moto, action):
    """Each of the markers "is included in the response if it was sent with the request"."""
    if not failed(answer := moto(**asked)):
        return answer | {name: asked[name] for name in ("Marker", "StartAfter", "ContinuationToken") if name in asked}


def cut(whole, field, after, limit):
    """The page of a whole listing, and its last name. Keys and common prefixes are sorted together, and count alike."""
    items = [(item["Key"], field, item) for item in whole.get(field, [])]
    items += [(item["Prefix"], "CommonPrefixes", item) for item in whole.get("CommonPrefixes", [])]
    items = [item for item in sorted(items, key=lambda item: item[0]) if item[0] > after]
    page = {kind: [item for _, own, item in items[:limit] if own == kind] for kind in (field, "CommonPrefixes")}
    is_truncated = 0 < limit < len(items)
    return whole | page | {"IsTruncated": is_truncated}, items[limit - 1][0] if is_truncated else None


@deviation("list_objects")
def common_prefixes_are_not_paged(reference, asked, moto, action):
    """A common prefix counts "as a single return", and "is filtered out [...] if it is not lexicographically greater than the
    key-marker"."""
    if "Delimiter" in asked and not failed(moto(**asked)):
        limit = asked.get("MaxKeys", 1000)
        page, last = cut(moto(**without(asked, "Marker", "MaxKeys")), "Contents", asked.get("Marker", ""), limit)
        return page | {"MaxKeys": limit, "NextMarker": last}


@deviation("list_objects")
def next_marker_without_delimiter(reference, asked, moto, action):
    """`NextMarker` "is returned only if you have the delimiter request parameter specified"."""
    if "Delimiter" not in asked:
        return without(moto(**asked), "NextMarker")


@deviation("list_objects_v2")
def false_fetches_the_owner(reference, asked, moto, action):
    """The owner is listed if `FetchOwner` is true. Moto takes each text for true."""
    if asked.get("FetchOwner") is False:
        return moto(**without(asked, "FetchOwner"))


@deviation("list_object_versions")
def versions_are_paged_wrongly(reference, asked, moto, action):
    """The rules of ListObjects apply. Moto mishandles markers that are no key, and the count of common prefixes."""
    if asked.keys() & {"KeyMarker", "MaxKeys"} and not failed(moto(**asked)):
        limit, markers = asked.get("MaxKeys", 1000), {name: asked.get(name) for name in ("KeyMarker", "VersionIdMarker")}
        page, last = cut(moto(**without(asked, "MaxKeys", *markers)), "Versions", asked.get("KeyMarker", ""), limit)
        return page | markers | {"MaxKeys": limit, "NextKeyMarker": last, "NextVersionIdMarker": last and "null"}
