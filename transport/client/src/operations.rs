use bytes::Bytes;
use hyper::Method;
use percent_encoding::{NON_ALPHANUMERIC, PercentEncode, utf8_percent_encode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::connection::{invalid, no_answer};
use crate::{Client, Error, File, Statistics, blocking};

const BYTES: &str = "application/octet-stream";

fn escaped(text: &str) -> PercentEncode<'_> {
    utf8_percent_encode(text, NON_ALPHANUMERIC)
}

fn query<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    pairs
        .into_iter()
        .map(|(name, value)| format!("{}={}", escaped(name), escaped(value)))
        .collect::<Vec<_>>()
        .join("&")
}

fn documents(collection: &str) -> String {
    format!("collections/{}/documents", escaped(collection))
}

fn json(document: &impl Serialize) -> Result<Option<(&'static str, Bytes)>, Error> {
    Ok(Some(("application/json", serde_json::to_vec(document).map_err(invalid)?.into())))
}

fn parsed<T: DeserializeOwned>(answer: &[u8]) -> Result<T, Error> {
    serde_json::from_slice(answer).map_err(no_answer)
}

fn field<T: DeserializeOwned>(answer: &Value, name: &str) -> Result<T, Error> {
    T::deserialize(&answer[name]).map_err(no_answer)
}

impl Client {
    /// The items of all pages. The parameter `cursor` takes the `next` of the page before.
    async fn pages<T: DeserializeOwned>(
        &self,
        path: &str,
        items: &str,
        cursor: &str,
    ) -> Result<Vec<T>, Error> {
        let (mut all, mut next) = (Vec::new(), Some(path.to_owned()));
        while let Some(page) = next {
            let page = parsed(&self.send(Method::GET, &page, None).await?)?;
            all.append(&mut field(&page, items)?);
            next = page["next"].as_str().map(|next| format!("{path}&{cursor}={}", escaped(next)));
        }
        Ok(all)
    }
}

/// Declares each method for both clients.
macro_rules! operations {
    ($($(#[$doc:meta])* fn $name:ident(&$self:ident $(, $argument:ident: $type:ty)*) -> $output:ty $body:block)*) => {
        impl Client {
            $($(#[$doc])* pub async fn $name(&$self $(, $argument: $type)*) -> Result<$output, Error> $body)*
        }

        impl blocking::Client {
            $($(#[$doc])* pub fn $name(&self $(, $argument: $type)*) -> Result<$output, Error> {
                self.runtime.block_on(self.inner.$name($($argument),*))
            })*
        }
    };
}

operations! {
    /// Calls a function, and returns its output.
    fn send_data(&self, data: impl Into<Bytes>, service: &str) -> Bytes {
        self.send_data_with_params(data, service, &[]).await
    }

    /// Calls a function with parameters.
    fn send_data_with_params(&self, data: impl Into<Bytes>, service: &str, parameters: &[(&str, &str)]) -> Bytes {
        let path = format!("services/{}?{}", escaped(service), query(parameters.iter().copied()));
        self.send(Method::POST, &path, Some((BYTES, data.into()))).await
    }

    /// Adds or replaces a function by its WebAssembly module.
    fn add_service(&self, name: &str, module: impl Into<Bytes>, repeatable: bool) -> () {
        let path = format!("services/{}?repeatable={repeatable}", escaped(name));
        self.send(Method::PUT, &path, Some(("application/wasm", module.into()))).await.map(drop)
    }

    /// The calls of all nodes that are up.
    fn statistics(&self) -> Vec<Statistics> {
        field(&parsed(&self.send(Method::GET, "calls", None).await?)?, "nodes")
    }

    /// Creates a collection, unless it exists.
    fn create_collection(&self, name: &str) -> () {
        self.send(Method::PUT, &format!("collections/{}", escaped(name)), None).await.map(drop)
    }

    /// Deletes a collection with its documents.
    fn delete_collection(&self, name: &str) -> () {
        self.send(Method::DELETE, &format!("collections/{}", escaped(name)), None).await.map(drop)
    }

    /// Adds a document, and returns its id.
    fn add_document(&self, collection: &str, document: &impl Serialize) -> String {
        field(&parsed(&self.send(Method::POST, &documents(collection), json(document)?).await?)?, "_id")
    }

    /// Adds or replaces the document with this id.
    fn put_document(&self, collection: &str, id: &str, document: &impl Serialize) -> () {
        let path = format!("{}/{}", documents(collection), escaped(id));
        self.send(Method::PUT, &path, json(document)?).await.map(drop)
    }

    /// Reads a document.
    fn get_document(&self, collection: &str, id: &str) -> Value {
        parsed(&self.send(Method::GET, &format!("{}/{}", documents(collection), escaped(id)), None).await?)
    }

    /// Deletes a document.
    fn delete_document(&self, collection: &str, id: &str) -> () {
        self.send(Method::DELETE, &format!("{}/{}", documents(collection), escaped(id)), None).await.map(drop)
    }

    /// All documents that meet all conditions, such as `/age>=18`.
    fn find_documents(&self, collection: &str, conditions: &[&str]) -> Vec<Value> {
        let path = format!("{}?{}", documents(collection), query(conditions.iter().map(|it| ("where", *it))));
        let found: Vec<Value> = self.pages(&path, "documents", "after").await?;
        found.iter().map(|found| field(found, "document")).collect()
    }

    /// Writes a file.
    fn put_file(&self, name: &str, content: impl Into<Bytes>) -> File {
        parsed(&self.send(Method::PUT, &format!("files/{}", escaped(name)), Some((BYTES, content.into()))).await?)
    }

    /// Reads a file.
    fn get_file(&self, name: &str) -> Bytes {
        self.send(Method::GET, &format!("files/{}", escaped(name)), None).await
    }

    /// Deletes a file.
    fn delete_file(&self, name: &str) -> () {
        self.send(Method::DELETE, &format!("files/{}", escaped(name)), None).await.map(drop)
    }

    /// All files whose names have this prefix.
    fn list_files(&self, prefix: &str) -> Vec<File> {
        self.pages(&format!("files?prefix={}", escaped(prefix)), "files", "from").await
    }
}
