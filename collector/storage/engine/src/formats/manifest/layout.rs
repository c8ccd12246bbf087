//! The bytes of a manifest, laid out by hand. They are drawn in docs/formats/manifest.md.

use super::edit::{Edit, PartEntry, PartFile, PartId, Tombstone, TombstoneId};
use super::error::DecodeError;
use super::state::{ManifestState, Phase};
use crate::formats::overhang::Overhang;
use basics::{ByteReader, TenantId, Timestamp};

/// Kind and length before each edit.
const EDIT_HEADER_BYTES: usize = 5;

const ADD_PART: u8 = 1;
const REMOVE_PART: u8 = 2;
const SEALED: u8 = 3;
const LEDGER_BASE: u8 = 4;
const ADD_TOMBSTONE: u8 = 5;
const DROP_TOMBSTONE: u8 = 6;
const QUARANTINE: u8 = 7;
const NEXT_IDS: u8 = 8;
const ADD_PART_WITH_OVERHANG: u8 = 9;

/// Encodes a state: the number of its commit, then the edits that build it from nothing.
pub(super) fn encode(state: &ManifestState) -> Vec<u8> {
    let mut out = state.commit_number().to_le_bytes().to_vec();
    for edit in state.snapshot() {
        put_edit(&mut out, &edit);
    }
    out
}

/// Decodes a state and checks its rules; an error says which edit is wrong.
pub(super) fn decode(bytes: &[u8]) -> Result<ManifestState, DecodeError> {
    let mut input = ByteReader(bytes);
    let mut state = ManifestState::empty_at(input.u64().ok_or(DecodeError::NoNumber)?);
    while !input.0.is_empty() {
        let offset = bytes.len() - input.0.len();
        let edit = read_edit(&mut input).ok_or(DecodeError::NoEdit { offset })?;
        state.apply(&edit, Phase::Snapshot).map_err(|rule| DecodeError::BrokenRule { offset, rule })?;
    }
    Ok(state)
}

pub(super) fn put_edit(out: &mut Vec<u8>, edit: &Edit) {
    let start = out.len();
    out.extend_from_slice(&[0; EDIT_HEADER_BYTES]);
    let kind = match edit {
        Edit::AddPart(part) if part.overhang != Overhang::default() => {
            put_u32(out, part.overhang.0);
            put_part(out, part);
            ADD_PART_WITH_OVERHANG
        }
        Edit::AddPart(part) => {
            put_part(out, part);
            ADD_PART
        }
        Edit::RemovePart(id) => {
            put_u64(out, id.0);
            REMOVE_PART
        }
        Edit::Sealed(position) => {
            put_u64(out, *position);
            SEALED
        }
        Edit::LedgerBase { tenant, stored } => {
            put_u32(out, tenant.0);
            put_u64(out, *stored);
            LEDGER_BASE
        }
        Edit::AddTombstone(tombstone) => {
            put_tombstone(out, tombstone);
            ADD_TOMBSTONE
        }
        Edit::DropTombstone(id) => {
            put_u64(out, id.0);
            DROP_TOMBSTONE
        }
        Edit::Quarantine { part, reason } => {
            put_u64(out, part.0);
            out.extend_from_slice(reason.as_bytes());
            QUARANTINE
        }
        Edit::NextIds { part, tombstone, open_parts } => {
            put_u64(out, *part);
            put_u64(out, *tombstone);
            for id in open_parts {
                put_u64(out, *id);
            }
            NEXT_IDS
        }
    };
    let body_bytes = u32::try_from(out.len() - start - EDIT_HEADER_BYTES).expect("a state refuses longer edits");
    let header = out.get_mut(start..start + EDIT_HEADER_BYTES);
    if let Some([kind_byte, length @ ..]) = header {
        *kind_byte = kind;
        length.copy_from_slice(&body_bytes.to_le_bytes());
    }
}

fn put_part(out: &mut Vec<u8>, part: &PartEntry) {
    put_u64(out, part.id.0);
    put_u32(out, part.tenant.0);
    out.extend_from_slice(&part.day.to_le_bytes());
    put_time(out, part.time_min);
    put_time(out, part.time_max);
    put_u64(out, part.sequence_min);
    put_u64(out, part.sequence_max);
    put_u64(out, part.records);
    put_u64(out, part.raw_bytes);
    put_u32(out, part.row_groups);
    put_u32(out, part.format_version);
    put_u32(out, part.min_reader);
    for file in &part.files {
        out.push(file.kind);
        put_u64(out, file.bytes);
        put_u32(out, file.crc);
    }
}

fn put_tombstone(out: &mut Vec<u8>, tombstone: &Tombstone) {
    put_u64(out, tombstone.id.0);
    put_u32(out, tombstone.tenant.0);
    put_time(out, tombstone.time_min);
    put_time(out, tombstone.time_max);
    put_u64(out, tombstone.sequence_min);
    put_u64(out, tombstone.sequence_max);
    put_time(out, tombstone.created_at);
    put_u64(out, tombstone.records);
    put_u64(out, tombstone.settled_at);
    put_u32(out, tombstone.crc);
}

fn read_edit(input: &mut ByteReader<'_>) -> Option<Edit> {
    let kind = input.u8()?;
    let length = usize::try_from(input.u32()?).ok()?;
    let mut body = ByteReader(input.take(length)?);
    let edit = match kind {
        ADD_PART => Edit::AddPart(read_part(&mut body)?),
        ADD_PART_WITH_OVERHANG => {
            let overhang = Overhang(body.u32()?);
            if !(1..=Overhang::UNBOUNDED.0).contains(&overhang.0) {
                return None;
            }
            Edit::AddPart(PartEntry { overhang, ..read_part(&mut body)? })
        }
        REMOVE_PART => Edit::RemovePart(PartId(body.u64()?)),
        SEALED => Edit::Sealed(body.u64()?),
        LEDGER_BASE => Edit::LedgerBase { tenant: TenantId(body.u32()?), stored: body.u64()? },
        ADD_TOMBSTONE => Edit::AddTombstone(read_tombstone(&mut body)?),
        DROP_TOMBSTONE => Edit::DropTombstone(TombstoneId(body.u64()?)),
        QUARANTINE => {
            let part = PartId(body.u64()?);
            Edit::Quarantine { part, reason: String::from_utf8(body.rest().to_vec()).ok()? }
        }
        NEXT_IDS => {
            let part = body.u64()?;
            let tombstone = body.u64()?;
            let mut open_parts = Vec::new();
            while !body.0.is_empty() {
                open_parts.push(body.u64()?);
            }
            Edit::NextIds { part, tombstone, open_parts }
        }
        _ => return None,
    };
    body.0.is_empty().then_some(edit)
}

fn read_part(body: &mut ByteReader<'_>) -> Option<PartEntry> {
    let mut part = PartEntry {
        id: PartId(body.u64()?),
        tenant: TenantId(body.u32()?),
        day: i32::from_le_bytes(body.array()?),
        time_min: Timestamp(body.i64()?),
        time_max: Timestamp(body.i64()?),
        overhang: Overhang::default(),
        sequence_min: body.u64()?,
        sequence_max: body.u64()?,
        records: body.u64()?,
        raw_bytes: body.u64()?,
        row_groups: body.u32()?,
        format_version: body.u32()?,
        min_reader: body.u32()?,
        files: Vec::new(),
    };
    while !body.0.is_empty() {
        part.files.push(PartFile { kind: body.u8()?, bytes: body.u64()?, crc: body.u32()? });
    }
    Some(part)
}

fn read_tombstone(body: &mut ByteReader<'_>) -> Option<Tombstone> {
    Some(Tombstone {
        id: TombstoneId(body.u64()?),
        tenant: TenantId(body.u32()?),
        time_min: Timestamp(body.i64()?),
        time_max: Timestamp(body.i64()?),
        sequence_min: body.u64()?,
        sequence_max: body.u64()?,
        created_at: Timestamp(body.i64()?),
        records: body.u64()?,
        settled_at: body.u64()?,
        crc: body.u32()?,
    })
}

fn put_u32(out: &mut Vec<u8>, number: u32) {
    out.extend_from_slice(&number.to_le_bytes());
}

fn put_u64(out: &mut Vec<u8>, number: u64) {
    out.extend_from_slice(&number.to_le_bytes());
}

fn put_time(out: &mut Vec<u8>, time: Timestamp) {
    out.extend_from_slice(&time.0.to_le_bytes());
}
