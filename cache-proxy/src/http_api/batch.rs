//! Many keys at once, in one step: `{"get": [...], "put": [{"key", "value", "ttl"}], "delete": [...]}`. Keys are whole ones.
//!
//! Values are texts. One that is no UTF-8 comes as `{"base64": "..."}`, and may be put so.

mod given;

use super::desk::{ApiError, Desk, Visit};
use super::{Answer, duration, json_text, millis, remote, reserve};
use crate::limits::{BATCH_ANSWER_BYTES_MAX, BATCH_KEYS_MAX, LONG_REQUEST_BYTES};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use basics::Reservation;
use bytes::Bytes;
use given::{Batch, Put};
use resp::Command;
use service::paid;
use std::io::{self, Write};

/// A key with its new value and time.
pub(super) type NewValue = (String, Vec<u8>, Option<String>);

fn parse(body: &[u8]) -> Result<Batch, ApiError> {
    serde_json::from_slice(body).map_err(|error| {
        ApiError::Invalid(format!("the body is no batch: {error}; it has the lists get, put and delete"))
    })
}

/// Does work on so many bytes, on another thread when they are many.
async fn off_loop_if_long<T: Send + 'static>(
    visit: &Visit,
    bytes: usize,
    work: impl FnOnce() -> Result<T, ApiError> + Send + 'static,
) -> Result<T, ApiError> {
    if bytes <= LONG_REQUEST_BYTES {
        return work();
    }
    visit.cache.tenants.common().threads.spawn(work).await.map_err(|_| ApiError::Internal)?
}

pub(super) async fn run(visit: &Visit, body: Bytes) -> Answer {
    // What is read out of it takes as much again, and some for each key.
    let sent = body.len();
    let _memory = reserve(visit, sent)?;
    let mut batch = off_loop_if_long(visit, sent, move || parse(&body)).await?;
    if batch.get.len() + batch.put.len() + batch.delete.len() > BATCH_KEYS_MAX {
        return Err(ApiError::Invalid(format!("a batch may have {BATCH_KEYS_MAX} keys")));
    }
    // All is read before anything is written: a mistake changes nothing.
    let mut puts = Vec::with_capacity(batch.put.len());
    for Put { key, value, ttl } in batch.put {
        let ttl = ttl.map(|text| duration("ttl", &text).map(millis)).transpose()?;
        let value = value.bytes(&key)?;
        puts.push((key, value, ttl));
    }
    for (key, ..) in &puts {
        visit.admit(Command::Set, key.as_bytes())?;
    }
    batch.delete.iter().try_for_each(|key| visit.admit(Command::Del, key.as_bytes()))?;
    batch.get.iter().try_for_each(|key| visit.admit(Command::Get, key.as_bytes()))?;
    batch.get.sort_unstable();
    batch.get.dedup();
    let text = |key: &String| String::from_utf8_lossy(&visit.name(key.as_bytes())).into_owned();
    puts.iter_mut().for_each(|(key, ..)| *key = text(key));
    let deletes: Vec<String> = batch.delete.iter().map(text).collect();
    let gets: Vec<String> = batch.get.iter().map(text).collect();
    let mut told = Told { text: Vec::new(), memory: reserve(visit, 0)? };
    if visit.cache.backend.is_some() {
        let found = remote::batch(visit, &puts, &deletes, &gets).await?;
        let bytes = found.iter().flatten().map(Vec::len).sum();
        let memory = reserve(visit, bytes)?;
        let write = move || {
            let _memory = memory;
            batch.get.iter().zip(found).try_for_each(|(key, value)| told.add(key, value.as_deref()))?;
            told.end()
        };
        return off_loop_if_long(visit, bytes, write).await;
    }
    // Values that are long, and many of them, are written where no event loop waits.
    let is_long = puts.len() + deletes.len() + gets.len() > 100 || sent > LONG_REQUEST_BYTES;
    let names = puts.iter().map(|(key, ..)| key).chain(&deletes).chain(&gets);
    let names: Vec<String> = if is_long { Vec::new() } else { names.cloned().collect() };
    let keys: Vec<&[u8]> = names.iter().map(String::as_bytes).collect();
    let work = move |desk: &mut Desk<'_, '_>| {
        carry_out(desk, &puts, &deletes, &gets)?;
        for (key, name) in batch.get.iter().zip(&gets) {
            let value = match desk.text(name.as_bytes()) {
                // Another kind of value than a text is as good as none here, as with MGET.
                Err(ApiError::Refused(_)) => None,
                found => found?,
            };
            told.add(key, value.as_deref())?;
        }
        Ok(told)
    };
    let told = if is_long { visit.long_step(work).await } else { visit.step(&keys, sent, work).await };
    told?.end()
}

/// Writes what is to be written, unless the answer would be too long.
fn carry_out(desk: &mut Desk<'_, '_>, puts: &[NewValue], deletes: &[String], gets: &[String]) -> Result<(), ApiError> {
    let there: usize = gets.iter().map(|key| desk.turn.engine.text_bytes(0, key.as_bytes())).sum();
    if there > BATCH_ANSWER_BYTES_MAX {
        return Err(ApiError::LongBatch);
    }
    for (key, value, ttl) in puts {
        match ttl {
            Some(ttl) => desk.ask(Command::Set, &[key.as_bytes(), value, b"px", ttl.as_bytes()])?,
            None => desk.ask(Command::Set, &[key.as_bytes(), value])?,
        };
    }
    for key in deletes {
        desk.ask(Command::Del, &[key.as_bytes()])?;
    }
    Ok(())
}

/// The answer, whose memory is reserved before it grows.
struct Told {
    text: Vec<u8>,
    memory: Reservation,
}

impl Told {
    fn add(&mut self, key: &str, value: Option<&[u8]>) -> Result<(), ApiError> {
        self.write_value(key, value).map_err(|_| ApiError::NoMemory)
    }

    fn write_value(&mut self, key: &str, value: Option<&[u8]>) -> io::Result<()> {
        self.write_all(if self.text.is_empty() { b"{\"values\":{" } else { b"," })?;
        serde_json::to_writer(&mut *self, key)?;
        self.write_all(b":")?;
        match value.map(|value| (value, std::str::from_utf8(value))) {
            None => self.write_all(b"null"),
            Some((_, Ok(text))) => Ok(serde_json::to_writer(self, text)?),
            Some((value, Err(_))) => {
                self.write_all(b"{\"base64\":\"")?;
                // Each piece but the last is a whole number of groups.
                value.chunks(3 * 1024).try_for_each(|piece| self.write_all(STANDARD.encode(piece).as_bytes()))?;
                self.write_all(b"\"}")
            }
        }
    }

    fn end(mut self) -> Answer {
        let end: &[u8] = if self.text.is_empty() { b"{\"values\":{}}" } else { b"}}" };
        self.write_all(end).map_err(|_| ApiError::NoMemory)?;
        Ok(json_text(paid(self.text.into(), self.memory)))
    }
}

impl Write for Told {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let wanted = self.text.len() + bytes.len();
        if wanted > self.text.capacity() {
            let room = wanted.max(self.text.len() * 2).max(1024);
            if !self.memory.try_grow_to(u64::try_from(room).unwrap_or(u64::MAX)) {
                return Err(io::ErrorKind::OutOfMemory.into());
            }
            self.text.reserve_exact(room - self.text.len());
        }
        self.text.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests;
