//! Requests of librdkafka's admin API that rdkafka 0.40 lacks, or whose results it cuts short: the id of a topic, the user's
//! rights on it, and the broker's reason for refusing to create one. Every call blocks.
//!
//! Requests about groups do not belong here: librdkafka needs a consumer of that group to follow its coordinator.
//!
//! Always true: no pointer leaves this file. librdkafka copies the arguments of a request, and a result belongs to its event,
//! which outlives every use of that result here.

#![allow(unsafe_code, reason = "librdkafka has these functions only in C")]

use super::clients::Reporter;
use rdkafka::bindings as sys;
use rdkafka::error::RDKafkaErrorCode;
use rdkafka::producer::{FutureProducer, Producer};
use std::ffi::{CStr, CString, c_char};
use std::time::Duration;

pub(super) use sys::rd_kafka_AclOperation_t as Operation;

/// Why a request failed, in the broker's words.
#[derive(Debug, thiserror::Error)]
#[error("{reason}")]
pub(super) struct AdminError {
    pub(super) code: RDKafkaErrorCode,
    reason: String,
}

/// What the cluster says about a topic.
#[derive(Debug, Clone)]
pub(super) struct Description {
    /// Half of its UUID; 0 on a cluster without topic ids.
    pub(super) id: u64,
    /// `None` if the cluster does not tell.
    operations: Option<Vec<u32>>,
}

impl Description {
    pub(super) fn allows(&self, operation: Operation) -> bool {
        self.operations.as_ref().is_none_or(|allowed| allowed.contains(&(operation as u32)))
    }
}

/// A topic to create.
#[derive(Debug, Clone)]
pub(super) struct NewTopic {
    pub(super) name: String,
    /// -1 for the broker's default.
    pub(super) partitions: i32,
    pub(super) replicas: usize,
    pub(super) settings: Vec<(&'static str, &'static str)>,
    /// Whether the broker only says if it would create it.
    pub(super) is_dry_run: bool,
}

/// An object of librdkafka that is not null, with the function that destroys it.
struct Owned<T> {
    pointer: *mut T,
    destroy: unsafe extern "C" fn(*mut T),
}

impl<T> Owned<T> {
    /// # Safety
    /// `pointer` is null, or belongs to the caller and is what `destroy` takes.
    unsafe fn new(pointer: *mut T, destroy: unsafe extern "C" fn(*mut T)) -> Result<Owned<T>, AdminError> {
        if pointer.is_null() { Err(no_result()) } else { Ok(Owned { pointer, destroy }) }
    }
}

impl<T> Drop for Owned<T> {
    fn drop(&mut self) {
        // SAFETY: by the contract of `new`.
        unsafe { (self.destroy)(self.pointer) }
    }
}

/// One request, with a queue of its own for the result.
pub(super) struct Request<'c> {
    client: &'c FutureProducer<Reporter>,
    options: Owned<sys::rd_kafka_AdminOptions_t>,
    queue: Owned<sys::rd_kafka_queue_t>,
    timeout_ms: i32,
}

impl Request<'_> {
    pub(super) fn new(client: &FutureProducer<Reporter>, timeout: Duration) -> Result<Request<'_>, AdminError> {
        let timeout_ms = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
        let handle = client.client().native_ptr();
        let mut message = [0; 256];
        // SAFETY: the request borrows the client, so the handle outlives the options and the queue.
        unsafe {
            let options = sys::rd_kafka_AdminOptions_new(handle, sys::rd_kafka_admin_op_t::RD_KAFKA_ADMIN_OP_ANY);
            let options = Owned::new(options, sys::rd_kafka_AdminOptions_destroy)?;
            let code = sys::rd_kafka_AdminOptions_set_request_timeout(
                options.pointer,
                timeout_ms,
                message.as_mut_ptr(),
                message.len(),
            );
            check_code(code, message.as_ptr())?;
            let queue = Owned::new(sys::rd_kafka_queue_new(handle), sys::rd_kafka_queue_destroy)?;
            Ok(Request { client, options, queue, timeout_ms })
        }
    }

    /// Describes a topic; `None` if it is missing.
    pub(super) fn describe_topic(self, topic: &str) -> Result<Option<Description>, AdminError> {
        let name = c_string(topic)?;
        // SAFETY: see the top of the file. The operations are read as numbers, since a broker may know more than the enum.
        unsafe {
            let refusal = sys::rd_kafka_AdminOptions_set_include_authorized_operations(self.options.pointer, 1);
            if let Ok(refusal) = Owned::new(refusal, sys::rd_kafka_error_destroy) {
                check_error(refusal.pointer)?;
            }
            let topics = sys::rd_kafka_TopicCollection_of_topic_names(&mut name.as_ptr(), 1);
            let topics = Owned::new(topics, sys::rd_kafka_TopicCollection_destroy)?;
            sys::rd_kafka_DescribeTopics(self.handle(), topics.pointer, self.options.pointer, self.queue.pointer);
            let event = self.wait()?;
            let found = first(
                sys::rd_kafka_event_DescribeTopics_result(event.pointer),
                sys::rd_kafka_DescribeTopics_result_topics,
            )?;
            match check_error(sys::rd_kafka_TopicDescription_error(found)) {
                Err(error) if error.code == RDKafkaErrorCode::UnknownTopicOrPartition => return Ok(None),
                checked => checked?,
            }
            let id = sys::rd_kafka_Uuid_most_significant_bits(sys::rd_kafka_TopicDescription_topic_id(found));
            let mut count = 0;
            let list = sys::rd_kafka_TopicDescription_authorized_operations(found, &raw mut count);
            let operations = (!list.is_null()).then(|| slice(list.cast::<u32>(), count).to_vec());
            Ok(Some(Description { id: id.cast_unsigned(), operations }))
        }
    }

    pub(super) fn create_topic(self, topic: &NewTopic) -> Result<(), AdminError> {
        let name = c_string(&topic.name)?;
        let replicas = i32::try_from(topic.replicas).unwrap_or(i32::MAX);
        let mut message = [0; 256];
        // SAFETY: see the top of the file.
        unsafe {
            let code = sys::rd_kafka_AdminOptions_set_validate_only(
                self.options.pointer,
                topic.is_dry_run.into(),
                message.as_mut_ptr(),
                message.len(),
            );
            check_code(code, message.as_ptr())?;
            let new = sys::rd_kafka_NewTopic_new(
                name.as_ptr(),
                topic.partitions,
                replicas,
                message.as_mut_ptr(),
                message.len(),
            );
            let mut new = Owned::new(new, sys::rd_kafka_NewTopic_destroy)?;
            for (name, value) in &topic.settings {
                let name = c_string(name)?;
                let value = c_string(value)?;
                check_code(
                    sys::rd_kafka_NewTopic_set_config(new.pointer, name.as_ptr(), value.as_ptr()),
                    std::ptr::null(),
                )?;
            }
            sys::rd_kafka_CreateTopics(
                self.handle(),
                &raw mut new.pointer,
                1,
                self.options.pointer,
                self.queue.pointer,
            );
            let event = self.wait()?;
            let result = first(
                sys::rd_kafka_event_CreateTopics_result(event.pointer),
                sys::rd_kafka_CreateTopics_result_topics,
            )?;
            check_code(sys::rd_kafka_topic_result_error(result), sys::rd_kafka_topic_result_error_string(result))
        }
    }

    fn handle(&self) -> *mut sys::rd_kafka_t {
        self.client.client().native_ptr()
    }

    fn wait(&self) -> Result<Owned<sys::rd_kafka_event_t>, AdminError> {
        // SAFETY: the queue is alive, and a polled event belongs to the caller.
        unsafe {
            // The request's own timeout comes first, and gives the better reason.
            let event = sys::rd_kafka_queue_poll(self.queue.pointer, self.timeout_ms.saturating_add(1_000));
            let event = Owned::new(event, sys::rd_kafka_event_destroy)?;
            check_code(sys::rd_kafka_event_error(event.pointer), sys::rd_kafka_event_error_string(event.pointer))?;
            Ok(event)
        }
    }
}

/// # Safety
/// `result` is null, or is alive and is what `list` takes.
unsafe fn first<R, T>(
    result: *const R,
    list: unsafe extern "C" fn(*const R, *mut usize) -> *mut *const T,
) -> Result<*const T, AdminError> {
    if result.is_null() {
        return Err(no_result());
    }
    let mut count = 0;
    // SAFETY: `list` returns an array with its length.
    unsafe {
        let entries = list(result, &raw mut count);
        slice(entries, count).first().copied().ok_or_else(no_result)
    }
}

/// # Safety
/// `start` is null, or points to `count` values that outlive the slice.
unsafe fn slice<'s, T>(start: *const T, count: usize) -> &'s [T] {
    // SAFETY: by the contract above.
    if start.is_null() { &[] } else { unsafe { std::slice::from_raw_parts(start, count) } }
}

/// # Safety
/// `error` is null or alive.
unsafe fn check_error(error: *const sys::rd_kafka_error_t) -> Result<(), AdminError> {
    if error.is_null() {
        return Ok(());
    }
    // SAFETY: by the contract above.
    unsafe { check_code(sys::rd_kafka_error_code(error), sys::rd_kafka_error_string(error)) }
}

/// # Safety
/// `reason` is null or a C string.
unsafe fn check_code(code: sys::rd_kafka_resp_err_t, reason: *const c_char) -> Result<(), AdminError> {
    let code = RDKafkaErrorCode::from(code);
    if code == RDKafkaErrorCode::NoError {
        return Ok(());
    }
    // SAFETY: by the contract above.
    let reason = if reason.is_null() {
        code.to_string()
    } else {
        unsafe { CStr::from_ptr(reason) }.to_string_lossy().into_owned()
    };
    Err(AdminError { code, reason })
}

fn c_string(text: &str) -> Result<CString, AdminError> {
    CString::new(text)
        .map_err(|error| AdminError { code: RDKafkaErrorCode::InvalidArgument, reason: error.to_string() })
}

fn no_result() -> AdminError {
    AdminError { code: RDKafkaErrorCode::Fail, reason: "librdkafka gave no result".to_owned() }
}
