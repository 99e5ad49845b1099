//! DeleteObject and DeleteObjects.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use roxmltree::Node;
use seedbed_contract::users::Level;
use seedbed_core_files::{Condition, Deletion, KEY_MAX, ObjectEntry, ObjectQuery};

use super::attributes::Object;
use super::body::Payload;
use super::error::{Code, Error};
use super::request::{check_key, check_version};
use super::xml::{self, Xml, children, text_of};
use super::{Call, Result, conditions};

/// Maximum number of keys in one request.
const KEYS_MAX: usize = 1000;
/// The number of names that fit into one entry of the log, even if they have the maximum length.
const NAMES_OF_AN_ENTRY: usize = 200;

/// The document of DeleteObjects.
#[derive(Default)]
struct Order {
    targets: Vec<Target>,
    is_quiet: bool,
}

#[derive(Default)]
struct Target {
    key: String,
    version: Option<String>,
    etag: Option<String>,
}

pub(super) async fn one(call: &Call) -> Result<Response> {
    delete_if(call, call.head.name(), call.head.header("if-match")).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Deletes an object if it has one of these tags. Without tags, a missing object counts as deleted.
async fn delete_if(call: &Call, name: String, tags: Option<&str>) -> Result<()> {
    let condition = match tags {
        None => Condition::None,
        Some(tags) => match Object::open(call, name.clone()).await? {
            object if conditions::matches(tags, &object.etag()) => Condition::Version(object.file.version),
            _ => return Err(conditions::failed()),
        },
    };
    match delete(call, vec![Deletion { name, condition }]).await {
        Err(error) if error.code == Code::PreconditionFailed => Err(conditions::conflict()),
        deleted => deleted,
    }
}

async fn delete(call: &Call, deletions: Vec<Deletion>) -> Result<()> {
    let outcome = call.ask(ObjectEntry::Delete(deletions.clone())).await.map(drop);
    for deletion in &deletions {
        call.record("DeleteObject", &deletion.name, &outcome);
    }
    outcome
}

pub(super) async fn many(call: &Call, payload: Payload) -> Result<Response> {
    call.ask(ObjectQuery::Bucket(call.head.bucket.clone())).await?;
    let order = xml::read(payload, "Delete", order).await?.unwrap_or_default();
    if !(1..=KEYS_MAX).contains(&order.targets.len()) {
        return Err(xml::malformed(format!("a request deletes 1 to {KEYS_MAX} keys")));
    }
    let mut xml = Xml::new("DeleteResult");
    let mut report = |target: &Target, outcome: &Result<()>| match outcome {
        Ok(()) if order.is_quiet => {}
        Ok(()) => _ = xml.element("Deleted", |xml| target.describe(xml)),
        Err(error) => {
            xml.element("Error", |xml| {
                target.describe(xml);
                xml.text("Code", error.code.name()).text("Message", &error.message);
            });
        }
    };
    let name = |target: &Target| call.head.folder() + &target.key;
    let mut unconditional = Vec::new();
    for target in &order.targets {
        match (target.check(call, &name(target)).await, &target.etag) {
            (Ok(()), None) => unconditional.push(target),
            (Ok(()), Some(etag)) => report(target, &delete_if(call, name(target), Some(etag)).await),
            (refused, _) => report(target, &refused),
        }
    }
    for targets in unconditional.chunks(NAMES_OF_AN_ENTRY) {
        let deletions =
            targets.iter().map(|target| Deletion { name: name(target), condition: Condition::None });
        let outcome = delete(call, deletions.collect()).await;
        targets.iter().for_each(|target| report(target, &outcome));
    }
    Ok(xml.into_response())
}

impl Target {
    async fn check(&self, call: &Call, name: &str) -> Result<()> {
        check_key(&self.key)?;
        check_version(self.version.as_deref())?;
        call.confirm(Level::Write, name).await
    }

    fn describe(&self, xml: &mut Xml) {
        xml.text("Key", &self.key).optional("VersionId", self.version.as_ref());
    }
}

fn order(root: Node<'_, '_>) -> Result<Order> {
    let mut order = Order::default();
    for (name, element) in children(root) {
        match name {
            "Quiet" => order.is_quiet = text_of(element).trim().eq_ignore_ascii_case("true"),
            "Object" => order.targets.push(target(element)?),
            _ => return Err(xml::malformed("`Delete` has only the elements `Object` and `Quiet`")),
        }
    }
    Ok(order)
}

fn target(object: Node<'_, '_>) -> Result<Target> {
    let mut target = Target::default();
    for (name, element) in children(object) {
        let text = text_of(element).to_owned();
        // The answer repeats these texts.
        if text.len() > KEY_MAX {
            return Err(xml::malformed(format!("an element of `Object` has more than {KEY_MAX} bytes")));
        }
        match name {
            "Key" => target.key = text,
            "VersionId" => target.version = Some(text).filter(|version| !version.is_empty()),
            "ETag" => target.etag = Some(text),
            _ => return Err(Error::unsupported("other conditions of a deletion than `ETag`")),
        }
    }
    if target.key.is_empty() { Err(xml::malformed("each `Object` needs a `Key`")) } else { Ok(target) }
}
