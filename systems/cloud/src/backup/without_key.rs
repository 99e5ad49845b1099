//! A restore without the cluster key: what takes the place of all that this key encrypts.
//!
//! The settings come from a cluster file, with new secrets. Files and user keys are left out, and not merely unusable: a name that
//! is listed would promise a content, or an access, that nobody can have.

use std::sync::Arc;

use anyhow::Result;
use bytes::Bytes;
use seedbed_contract::settings::Value;
use seedbed_contract::{Machine, Moment, Time};
use seedbed_core_files::{
    self as files, Answer, Catalogue, Entry, ObjectAnswer, ObjectEntry, ObjectQuery, Query,
};
use seedbed_core_log::Snapshot;
use seedbed_core_users::{self as users, Directory};
use seedbed_real::deploy::Service;
use seedbed_runner::registry::Registry;

use super::About;
use super::writing::random;
use crate::commands::first_node::Shared;
use crate::credentials::random_secret;
use crate::files::{has_parameter, set_parameter};

/// The settings of a cluster file, for a backup whose own cannot be decrypted.
pub(crate) struct Substitute {
    pub(crate) shared: Shared,
    /// Whether the cloud also gets those services of the file that the backup lacks.
    pub(crate) adds_services: bool,
}

impl Substitute {
    /// The cloud and its services keep their names, because grants and clients know them.
    pub(super) fn fit_to_backup(self, about: &About, registry: &Registry) -> Result<Shared> {
        let Self { mut shared, adds_services } = self;
        shared.name.clone_from(&about.cluster);
        let mut unused = std::mem::take(&mut *shared.services);
        for part in &about.services {
            let found = unused.extract_if(.., |_, service| *service.protocol == part.protocol).next();
            let params = found.and_then(|(_, service)| service.params);
            shared
                .services
                .insert(part.name.clone(), Service { protocol: part.protocol.clone().into(), params });
        }
        // A rescue may have found no catalogue, but only a cloud with files has a cluster key.
        for (name, service) in unused {
            if adds_services || *service.protocol == files::NAME {
                shared.services.entry(name).or_insert(service);
            }
        }
        for service in shared.services.values_mut() {
            if let Some(secret) = registry.find(&service.protocol).and_then(|entry| entry.secret())
                && !has_parameter(service, secret)
            {
                set_parameter(service, secret, Some(Value::Text(random_secret()?)));
            }
        }
        Ok(shared)
    }
}

/// A page of the log of this protocol without user keys, which follow from the lost secret. None if the page is damaged.
pub(super) fn without_user_keys(protocol: &str, page: Bytes) -> Option<Bytes> {
    if protocol != users::NAME {
        return Some(page);
    }
    Snapshot::<Directory>::map_page(&page, |page| Directory::page_without_keys(page).map(Bytes::from))
}

/// A catalogue without files. It gets the buckets and quotas of the old one, whose pages stream by.
pub(super) struct EmptyCatalogue {
    catalogue: Catalogue,
    /// The moment of all its entries. The draw becomes its identity.
    moment: Moment,
    /// The files on the pages so far.
    pub(super) files_left_out: u64,
}

impl EmptyCatalogue {
    pub(super) fn new() -> Result<Self> {
        let moment = Moment { index: 0, now: Time::ZERO, draw: u64::from_le_bytes(random()?) };
        Ok(Self { catalogue: Catalogue::new(&Arc::default()), moment, files_left_out: 0 })
    }

    /// Returns the page without its items; none if it is damaged.
    pub(super) fn add_page(&mut self, page: &[u8]) -> Option<Bytes> {
        Snapshot::<Catalogue>::map_page(page, |page| self.take_items(page).map(|()| Bytes::new()))
    }

    fn take_items(&mut self, page: &[u8]) -> Option<()> {
        let mut old = Catalogue::new(&Arc::default());
        old.load(page).then_some(())?;
        self.files_left_out += old.all_files().count() as u64;
        let (Answer::Quotas(quotas), Answer::Object(ObjectAnswer::Buckets(buckets))) =
            (old.query(&Query::Quotas, true)?, old.query(&Query::Object(ObjectQuery::Buckets), true)?)
        else {
            return None;
        };
        let quotas = quotas.into_iter().map(|quota| Entry::Quota(quota.folder, Some(quota.limit)));
        let buckets = buckets.into_iter().map(|bucket| Entry::Object(ObjectEntry::CreateBucket(bucket)));
        for entry in quotas.chain(buckets) {
            if let Answer::Refused(_) = self.catalogue.apply(self.moment, &Arc::new(entry), &mut Vec::new()) {
                return None;
            }
        }
        Some(())
    }

    /// The pages that follow the emptied ones.
    pub(super) fn end_pages(&mut self) -> impl Iterator<Item = Option<Bytes>> {
        let mut place = Some(Bytes::new());
        std::iter::from_fn(move || {
            let page = self.catalogue.page(&place.take()?);
            place = page.next;
            Some(Snapshot::<Catalogue>::wrap_page(page.bytes))
        })
    }
}
