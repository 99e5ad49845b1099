"""Random calls of boto3. What a call names, such as a tag or an upload, mostly comes from earlier answers."""

import dataclasses
import datetime
import random

PART_MIN = 5 << 20
KEYS = [
    "a", "a/", "a/b", "a//b", "a/b/c", "a/c", "a-b", "a0", "ab", "b/a", "b/b/", "b-a-b", "/abs", "../x", "a/./b", "a b+c",
    "a%2Fb", "q?x=1&y#z", "<&>\"'", "back\\slash", "é/ü", "日本/語", "\U0001f331", "\uff5e", "tab\there", " edge ", "k" * 1024,
]
PREFIXES = ["", "a", "a/", "a//", "a/b", "b", "b/", "/", "a ", "é", "a%", "none"]
DELIMITERS = ["/", "/", "/", "-", "b", "//", "/b", "+", "é"]
PAST, FUTURE = (datetime.datetime(year, 1, 1, tzinfo=datetime.UTC) for year in (2001, 2091))
WRONG_TAG = f'"{"0" * 32}"'
# For the others, boto3 needs a native library.
ALGORITHMS = ["CRC32", "SHA1", "SHA256"]


@dataclasses.dataclass
class Call:
    action: str
    arguments: dict

    def __str__(self):
        shown = {name: f"{len(value)} bytes" if name == "Body" else value for name, value in self.arguments.items()}
        return f"{self.action} {shown}".replace(KEYS[-1], "k...k")


@dataclasses.dataclass
class Upload:
    bucket: str
    key: str
    algorithm: str | None
    # What a completion says of each part, and its size, by its number.
    parts: dict = dataclasses.field(default_factory=dict)
    sizes: dict = dataclasses.field(default_factory=dict)


class Calls:
    """Draws calls. It must `learn` each answer before the next call."""

    def __init__(self, seed):
        self.dice, self.prefix = random.Random(seed), f"moto-{seed}-"
        self.names = [self.prefix + name for name in ("main", "other", "rare")]
        self.keys = self.dice.sample(KEYS, 16)
        self.buckets, self.tags, self.uploads = set(), {}, {}
        self.next_page = None

    def draw(self):
        if self.next_page and self.chance(0.9):
            return self.next_page
        weights = {
            self.create_bucket: 1 if self.names[0] in self.buckets else 100, self.delete_bucket: 1, self.head_bucket: 1,
            self.list_buckets: 1, self.get_bucket_location: 1, self.put_object: 18, self.get_object: 12, self.head_object: 6,
            self.copy_object: 6, self.delete_object: 3, self.delete_objects: 2, self.get_object_attributes: 4,
            self.list_objects: 4, self.list_objects_v2: 4, self.list_object_versions: 3,
            self.create_multipart_upload: 1 if len(self.uploads) > 2 else 6,
        }
        if self.uploads:
            weights |= {
                self.upload_part: 9, self.upload_part_copy: 3, self.list_parts: 3, self.list_multipart_uploads: 2,
                self.complete_multipart_upload: 4, self.abort_multipart_upload: 1,
            }
        [action] = self.dice.choices([*weights], [*weights.values()])
        return Call(action.__name__, action())

    def learn(self, call, answer):
        self.next_page = None
        if "Error" in answer:
            return
        asked = call.arguments
        bucket, name = asked.get("Bucket"), (asked.get("Bucket"), asked.get("Key"))
        match call.action:
            case "create_bucket":
                self.buckets.add(bucket)
            case "delete_bucket":
                self.buckets.remove(bucket)
                self.uploads = {id: upload for id, upload in self.uploads.items() if upload.bucket != bucket}
            case "put_object" | "copy_object":
                self.tags[name] = answer["ETag"]
            case "delete_object":
                self.tags.pop(name, None)
            case "delete_objects":
                for target in asked["Delete"]["Objects"]:
                    self.tags.pop((bucket, target["Key"]), None)
            case "create_multipart_upload":
                self.uploads[answer["UploadId"]] = Upload(*name, asked.get("ChecksumAlgorithm"))
            case "upload_part" | "upload_part_copy":
                upload, number = self.uploads[asked["UploadId"]], asked["PartNumber"]
                fields = ["ETag", *([f"Checksum{upload.algorithm}"] if upload.algorithm else [])]
                upload.parts[number] = {"PartNumber": number} | {field: answer[field] for field in fields}
                upload.sizes[number] = len(asked.get("Body", b""))
            case "complete_multipart_upload":
                self.tags[name] = answer["ETag"]
                del self.uploads[asked["UploadId"]]
            case "abort_multipart_upload":
                del self.uploads[asked["UploadId"]]
        if answer.get("IsTruncated"):
            markers = {field.removeprefix("Next"): value for field, value in answer.items() if field.startswith("Next")}
            self.next_page = Call(call.action, asked | (markers or {"Marker": answer["Contents"][-1]["Key"]}))

    def chance(self, probability):
        return self.dice.random() < probability

    def some(self, probability, **choices):
        """Each of these arguments with this probability, and with one of its values."""
        return {name: self.dice.choice(values) for name, values in choices.items() if self.chance(probability)}

    def bucket(self):
        return {"Bucket": self.dice.choices(self.names, [20, 3, 1])[0]}

    def any_object(self):
        return self.bucket() | {"Key": self.dice.choice(self.keys)}

    def likely_object(self):
        if self.tags and self.chance(0.85):
            return dict(zip(("Bucket", "Key"), self.dice.choice([*self.tags]), strict=True))
        return self.any_object()

    def likely_tags(self, target):
        right = self.tags.get((target["Bucket"], target["Key"]), WRONG_TAG)
        return [right, right, WRONG_TAG]

    def read_conditions(self, target):
        tags, dates = self.likely_tags(target), [PAST, FUTURE]
        return self.some(0.1, IfMatch=tags, IfNoneMatch=tags, IfModifiedSince=dates, IfUnmodifiedSince=dates)

    def write_condition(self, target):
        return self.some(0.12, IfMatch=self.likely_tags(target)) or self.some(0.12, IfNoneMatch=["*"])

    def description(self):
        return self.some(
            0.25, Metadata=[{"colour": "blue"}, {"Mixed-Case": "a  b", "empty": ""}, {"mtime": "1.5", "x": "=;,"}],
            ContentType=["text/plain; charset=utf-8", "image/png"], CacheControl=["max-age=60"], ContentEncoding=["gzip"],
            ContentDisposition=['attachment; filename="a b"'], ContentLanguage=["de"], Expires=[FUTURE])

    def content(self):
        return self.dice.randbytes(self.dice.choices([0, 1, 10, 1000, 70_000, (1 << 20) + 1], [3, 3, 10, 10, 3, 1])[0])

    def listing(self, limit="MaxKeys"):
        return self.bucket() | self.some(0.5, Prefix=PREFIXES, Delimiter=DELIMITERS, **{limit: [0, 1, 2, 2, 3, 5, 1000]})

    def upload(self):
        id, upload = self.dice.choice([*self.uploads.items()])
        return upload, {"Bucket": upload.bucket, "Key": upload.key, "UploadId": id if self.chance(0.95) else "unknown"}

    def create_bucket(self):
        return {"Bucket": self.dice.choice(self.names)}

    def delete_bucket(self):
        return {"Bucket": self.dice.choice(self.names)}

    def head_bucket(self):
        return {"Bucket": self.dice.choice(self.names)}

    def get_bucket_location(self):
        return {"Bucket": self.dice.choice(self.names)}

    def list_buckets(self):
        return {"Prefix": self.prefix}

    def put_object(self):
        target = self.any_object()
        options = self.description() | self.write_condition(target) | self.some(0.4, ChecksumAlgorithm=ALGORITHMS)
        return target | {"Body": self.content()} | options

    def get_object(self):
        target = self.likely_object()
        first, last = (self.dice.choice([0, 0, 1, 5, 9, 10, 999, 1 << 20, PART_MIN - 1, PART_MIN + 5]) for _ in range(2))
        ranges = [f"bytes={first}-{last}", f"bytes={min(first, last)}-{max(first, last)}", f"bytes={first}-", f"bytes=-{last}"]
        extent = self.some(0.35, Range=ranges) or self.some(0.15, PartNumber=[1, 1, 2, 3])
        overrides = self.some(0.05, ResponseContentType=["text/x-other"], ResponseCacheControl=["no-store"])
        return target | extent | overrides | self.read_conditions(target) | self.some(0.5, ChecksumMode=["ENABLED"])

    def head_object(self):
        return self.get_object()

    def copy_object(self):
        source = self.likely_object()
        target = source if self.chance(0.15) else self.any_object()
        if target == source and "-" in self.tags.get((source["Bucket"], source["Key"]), ""):
            # Seedbed keeps the parts of such an object, where Amazon joins them. `test_s3_objects.py` has that case.
            return self.copy_object()
        conditions = {f"CopySource{name}": value for name, value in self.read_conditions(source).items()}
        options = self.some(0.5, MetadataDirective=["COPY", "REPLACE", "REPLACE"]) | self.some(0.2, ChecksumAlgorithm=ALGORITHMS)
        # The reference does not say which of two errors comes first.
        if not conditions and (target != source or options.get("MetadataDirective") == "REPLACE"):
            conditions = self.write_condition(target)
        return target | {"CopySource": source} | self.description() | options | conditions

    def delete_object(self):
        target = self.any_object()
        return target | self.some(0.2, IfMatch=self.likely_tags(target))

    def delete_objects(self):
        targets = [{"Key": key} for key in self.dice.sample(self.keys, self.dice.randint(1, 4))]
        return self.bucket() | {"Delete": {"Objects": targets} | self.some(0.4, Quiet=[True, False])}

    def get_object_attributes(self):
        attributes = self.dice.sample(["ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize"], self.dice.randint(1, 5))
        return self.likely_object() | {"ObjectAttributes": attributes}

    def list_objects(self):
        return self.listing() | self.some(0.3, Marker=self.keys + PREFIXES)

    def list_objects_v2(self):
        return self.listing() | self.some(0.3, StartAfter=self.keys + PREFIXES, FetchOwner=[True, False])

    def list_object_versions(self):
        return self.listing() | self.some(0.3, KeyMarker=self.keys + PREFIXES)

    def create_multipart_upload(self):
        return self.any_object() | self.description() | self.some(0.4, ChecksumAlgorithm=ALGORITHMS)

    def upload_part(self):
        upload, target = self.upload()
        number = self.dice.choice([1, 1, 2, 2, 7, 10_000])
        content = self.dice.randbytes(PART_MIN + number) if number < 3 and self.chance(0.3) else self.content()
        algorithm = {"ChecksumAlgorithm": upload.algorithm} if upload.algorithm else {}
        return target | {"PartNumber": number if self.chance(0.97) else 10_001, "Body": content} | algorithm

    def upload_part_copy(self):
        extent = self.some(0.4, CopySourceRange=["bytes=0-0", "bytes=2-9", "bytes=5-999"])
        return self.upload()[1] | {"PartNumber": self.dice.choice([1, 2, 7]), "CopySource": self.likely_object()} | extent

    def list_parts(self):
        return self.upload()[1] | self.some(0.4, MaxParts=[1, 2, 1000], PartNumberMarker=[0, 1, 2, 5])

    def list_multipart_uploads(self):
        return self.listing("MaxUploads")

    def complete_multipart_upload(self):
        upload, target = self.upload()
        numbers = sorted(upload.parts)
        if self.chance(0.7):
            numbers = [number for number in numbers if upload.sizes[number] >= PART_MIN or number == numbers[-1]]
        parts = [upload.parts[number] for number in numbers]
        flaw = self.dice.choices(["none", "order", "tag", "number"], [12, 1, 1, 1])[0]
        if flaw == "order":
            parts.reverse()
        elif parts and flaw == "tag":
            parts[0] = parts[0] | {"ETag": WRONG_TAG}
        elif parts and flaw == "number":
            parts[-1] = parts[-1] | {"PartNumber": 9999}
        elif parts and target["UploadId"] in self.uploads and all(upload.sizes[number] >= PART_MIN for number in numbers[:-1]):
            target |= self.write_condition(target)
        return target | {"MultipartUpload": {"Parts": parts}}

    def abort_multipart_upload(self):
        return self.upload()[1]
