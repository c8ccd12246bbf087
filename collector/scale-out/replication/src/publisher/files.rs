//! Uploads the files of the stores, offers their manifests to the log, and evicts the parts that a state names.
//!
//! Always true:
//! - a part is verified before its upload, and an object that is in the bucket is not uploaded again. A damaged local file
//!   therefore never replaces a sound copy;
//! - an offer leaves out only parts of the *backlog*: those from before the directory had this bucket.
//!
//! Start at [`run`].

use super::clean_up::CleanUp;
use super::{Offer, PublishError, SharedState, Work};
use crate::format::{SideFile, State, StoreState};
use crate::keys::{part_file_name, side_file_name};
use crate::limits::{BACKLOG_TIME, FILES_INTERVAL, IDLE_SEAL_AFTER, PARTS_AT_ONCE};
use engine::manifest::ManifestState;
use engine::{HeldPart, HeldStore, Lifecycle, PartId, PartReadError};
use futures_util::{StreamExt, TryStreamExt, stream};
use model::Telemetry;
use std::cell::RefCell;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

struct Uploader<'a> {
    shared: &'a SharedState,
    /// The names of the files that the bucket has.
    uploaded: RefCell<BTreeSet<String>>,
    clean_up: CleanUp,
    /// No round has succeeded yet, or the bucket has lost a file.
    must_compare: bool,
    /// The sealed position of metrics, and since when it has been that.
    metrics_sealed: (u64, Duration),
}

/// Works until the publisher finishes.
pub(super) async fn run(shared: &SharedState) {
    let mut uploader = Uploader {
        shared,
        uploaded: RefCell::default(),
        clean_up: CleanUp::default(),
        must_compare: true,
        metrics_sealed: (0, shared.data.clock.monotonic()),
    };
    loop {
        let is_last = shared.finishing.is_requested();
        match uploader.round(is_last).await {
            Ok(()) => shared.note_success(Work::Files),
            Err(error) => shared.note_failure(Work::Files, &error).await,
        }
        if is_last {
            return;
        }
        tokio::select! {
            () = tokio::time::sleep(FILES_INTERVAL) => {}
            () = shared.finishing.requested() => {}
        }
    }
}

/// Uploads those side files that `is_uploaded` does not know by their name, and describes all.
pub(super) async fn put_side_files(
    shared: &SharedState,
    signal: Telemetry,
    files: Vec<(PathBuf, Vec<u8>)>,
    is_uploaded: &dyn Fn(&str) -> bool,
) -> Result<Vec<SideFile>, PublishError> {
    let _memory = shared.data.budget.try_reserve(files.iter().map(|(_, content)| content.len() as u64).sum());
    let mut described = Vec::new();
    for (path, content) in files {
        let file = SideFile::new(path.to_string_lossy().into_owned(), &content);
        if !is_uploaded(&side_file_name(signal, &file)) {
            shared.bucket.put(&shared.folder.side_file(signal, &file), content.into()).await?;
        }
        described.push(file);
    }
    Ok(described)
}

impl Uploader<'_> {
    async fn round(&mut self, is_last: bool) -> Result<(), PublishError> {
        let shared = self.shared;
        let Some((name, in_force)) = shared.progress().in_force.clone() else { return Ok(()) };
        self.log_replaced();
        if !is_last && self.clean_up.is_due(shared) {
            let listed = self.clean_up.list(shared, name, &in_force).await?;
            self.must_compare |= !self.uploaded.get_mut().is_subset(&listed);
            *self.uploaded.get_mut() = listed;
            self.clean_up.delete(shared, self.uploaded.get_mut()).await?;
        }
        self.end_idle_head();
        if self.must_compare || self.has_changed(&in_force) {
            let Some(offer) = self.upload(&in_force, is_last).await? else { return Ok(()) };
            let newer = if offer.differs_from(&in_force) { self.publish(offer, is_last).await } else { None };
            self.evict(&newer.unwrap_or(in_force))?;
            self.must_compare = false;
        }
        Ok(())
    }

    fn has_changed(&self, in_force: &State) -> bool {
        let SharedState { data, outbox, .. } = self.shared;
        in_force.is_partial
            || data.stores().iter().any(|(signal, store): &(Telemetry, &dyn Lifecycle)| {
                store.manifest().commit_number() != in_force.store(*signal).manifest.commit_number()
            })
            || outbox.released() > in_force.first_position
    }

    /// Uploads what the stores have at this moment. `None` when a part was quarantined, which changes that.
    async fn upload(&self, in_force: &State, is_last: bool) -> Result<Option<Offer>, PublishError> {
        let SharedState { data, outbox, .. } = self.shared;
        // Both before the manifests, which then hold all that these two promise.
        let first_position = outbox.released().max(in_force.first_position);
        let mut held = Vec::new();
        for (_, store) in data.stores() {
            held.push(store.hold()?);
        }
        let mut waiting: Vec<(Telemetry, &dyn HeldPart)> = Vec::new();
        for (signal, HeldStore { parts, .. }) in Telemetry::ALL.into_iter().zip(&held) {
            waiting.extend(parts.iter().map(|part| (signal, &**part)).filter(|(_, part)| !self.has(signal, *part)));
        }
        self.shared.progress().part_bytes = waiting.iter().map(|(_, part)| part.entry().file_bytes()).sum();
        let is_backlog = |(signal, part): &(Telemetry, &dyn HeldPart)| {
            let known = &in_force.store(*signal).manifest;
            let id = part.entry().id;
            in_force.is_partial && known.has_spent(id) && known.part(id).is_none()
        };
        waiting.sort_by_key(|waiting| (is_backlog(waiting), Reverse(waiting.1.entry().time_max)));
        let backlog_end = data.clock.monotonic() + if is_last { Duration::ZERO } else { BACKLOG_TIME };
        let is_in_time = |waiting: &_| !is_backlog(waiting) || data.clock.monotonic() < backlog_end;
        let uploads = stream::iter(waiting.iter().copied().take_while(is_in_time))
            .map(|(signal, part)| self.upload_part(signal, part, &in_force.store(signal).manifest));
        let are_sound: Vec<bool> = uploads.buffer_unordered(PARTS_AT_ONCE).try_collect().await?;
        if are_sound.contains(&false) {
            return Ok(None);
        }
        let left = waiting.get(are_sound.len()..).unwrap_or_default();
        let left: Vec<(Telemetry, PartId)> = left.iter().map(|(signal, part)| (*signal, part.entry().id)).collect();
        let mut stores = <[StoreState; 3]>::default();
        for ((signal, held), store) in Telemetry::ALL.into_iter().zip(held).zip(&mut stores) {
            let side_files = put_side_files(self.shared, signal, held.side_files, &|name: &str| {
                self.uploaded.borrow().contains(name)
            })
            .await?;
            self.uploaded.borrow_mut().extend(side_files.iter().map(|file| side_file_name(signal, file)));
            let left: Vec<PartId> = left.iter().filter(|(of, _)| *of == signal).map(|(_, id)| *id).collect();
            let manifest = if left.is_empty() { held.state } else { Arc::new(held.state.without(&left)) };
            *store = StoreState { manifest, side_files };
        }
        Ok(Some(Offer { stores, first_position, is_partial: !left.is_empty() }))
    }

    /// True when the bucket has both files of the part, which is then told so.
    fn has(&self, signal: Telemetry, part: &dyn HeldPart) -> bool {
        let has_both =
            part.files().iter().all(|(file, _)| self.uploaded.borrow().contains(&part_file_name(signal, file)));
        if has_both {
            part.note_copied();
        }
        has_both
    }

    /// False when the part is damaged, and has been quarantined.
    async fn upload_part(
        &self,
        signal: Telemetry,
        part: &dyn HeldPart,
        in_force: &ManifestState,
    ) -> Result<bool, PublishError> {
        let SharedState { bucket, folder, data, .. } = self.shared;
        let id = part.entry().id;
        match part.verify() {
            Ok(()) => {
                for (file, path) in part.files() {
                    bucket.put_file(&folder.part_file(signal, &file), &data.disk, &path).await?;
                    self.uploaded.borrow_mut().insert(part_file_name(signal, &file));
                }
                part.note_copied();
            }
            // It was uploaded earlier, and only the list lacks it.
            Err(PartReadError::Damaged(_)) if in_force.is_live(id) => {}
            Err(PartReadError::Damaged(reason)) => {
                for (_, store) in data.stores().into_iter().filter(|(of, _)| *of == signal) {
                    store.quarantine(id, &reason)?;
                }
                tracing::error!(
                    signal = signal.name(),
                    part = id.0,
                    reason = reason.as_str(),
                    "a part is damaged; it is excluded from uploads and queries, and its files are kept"
                );
                return Ok(false);
            }
            Err(PartReadError::Failed { reason: what, .. }) => return Err(PublishError::Unread(what)),
        }
        let mut progress = self.shared.progress();
        progress.part_bytes = progress.part_bytes.saturating_sub(part.entry().file_bytes());
        Ok(true)
    }

    /// Offers manifests to the log, and returns the state that holds them. At the end the last log object takes them.
    async fn publish(&self, offer: Offer, is_last: bool) -> Option<Arc<State>> {
        let shared = self.shared;
        shared.progress().offer = Some(Arc::new(offer));
        shared.wake.notify_one();
        while !is_last && shared.progress().offer.is_some() {
            tokio::time::sleep(FILES_INTERVAL / 4).await;
        }
        shared.progress().in_force.clone().map(|(_, state)| state)
    }

    /// Evicts the oldest parts that `in_force` names, until the local ones fit their limit.
    fn evict(&self, in_force: &State) -> Result<(), PublishError> {
        let SharedState { data, settings, .. } = self.shared;
        let Some(bytes_max) = settings.local_bytes_max else { return Ok(()) };
        let mut local = Vec::new();
        for (signal, store) in data.stores() {
            local.extend(store.local_parts()?.into_iter().map(|part| (signal, part)));
        }
        let mut bytes: u64 = local.iter().map(|(_, part)| part.file_bytes()).sum();
        local.retain(|(signal, part)| in_force.store(*signal).manifest.is_live(part.id));
        local.sort_by_key(|(_, part)| (part.time_max, part.id));
        let mut surplus = Vec::new();
        for entry @ (_, part) in &local {
            if bytes <= bytes_max {
                break;
            }
            bytes -= part.file_bytes();
            surplus.push(entry);
        }
        for (signal, store) in data.stores() {
            store.evict(&surplus.iter().filter(|(of, _)| *of == signal).map(|(_, part)| part.id).collect());
        }
        Ok(())
    }

    /// Metrics are sealed only at a new position of the log. Without one, the process's own samples would keep every log object
    /// since the last seal in the bucket.
    fn end_idle_head(&mut self) {
        let data = &self.shared.data;
        let sealed = data.metrics.sealed();
        let now = data.clock.monotonic();
        if sealed != self.metrics_sealed.0 {
            self.metrics_sealed = (sealed, now);
        } else if now.saturating_sub(self.metrics_sealed.1) >= IDLE_SEAL_AFTER {
            self.metrics_sealed.1 = now;
            data.ingest.append_blank();
        }
    }

    fn log_replaced(&self) {
        for (signal, store) in self.shared.data.stores() {
            for (part, reason) in store.take_replaced() {
                tracing::warn!(
                    signal = signal.name(),
                    part = part.0,
                    reason = reason.as_str(),
                    "the local files of a part were damaged, and its copy in the bucket is read instead; check the disk"
                );
            }
        }
    }
}

impl Offer {
    fn differs_from(&self, state: &State) -> bool {
        (self.first_position, self.is_partial) != (state.first_position, state.is_partial)
            || self.stores != state.stores
    }
}
