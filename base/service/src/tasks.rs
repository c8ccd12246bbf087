//! Named, joined tasks and threads, and the one signal that ends them.
//!
//! Always true:
//! - what was started here is joined by [`Tasks::join`], or named as still running;
//! - a panic in a thread that must not limp on ([`ThreadKind::Writer`]) ends the process with code 70 and
//!   the message of the panic; a panic elsewhere is logged and costs only that task.
//!
//! Start at [`Tasks::spawn`].

use parking_lot::Mutex;
use std::cell::Cell;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

use crate::exit_code::ExitCode;

/// A future behind a pointer.
///
/// An `async fn` is compiled again in every crate that awaits it, and with that crate's optimisation. A plain function that
/// returns this type is compiled once, in its own crate.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The shutdown signal. Clones share it; a request cannot be withdrawn.
#[derive(Debug, Clone)]
pub struct Shutdown {
    sender: watch::Sender<bool>,
}

impl Shutdown {
    /// Creates a signal that has not been requested.
    pub fn new() -> Shutdown {
        Shutdown { sender: watch::Sender::new(false) }
    }

    /// Requests shutdown.
    pub fn request(&self) {
        self.sender.send_replace(true);
    }

    /// Tells whether shutdown was requested.
    pub fn is_requested(&self) -> bool {
        *self.sender.borrow()
    }

    /// Waits until shutdown is requested.
    pub async fn requested(&self) {
        let mut receiver = self.sender.subscribe();
        // The sender lives in `self`, so waiting cannot fail.
        basics::ignore_error(receiver.wait_for(|is_requested| *is_requested).await, "the sender outlives this call");
    }
}

impl Default for Shutdown {
    fn default() -> Self {
        Shutdown::new()
    }
}

/// What a panic in a thread means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ThreadKind {
    /// The thread owns data that others rely on: the process ends with 70, restart and replay follow.
    Writer,
    /// The process can do without the thread's work: the panic is logged.
    Worker,
}

/// The tasks and threads of a process.
#[derive(Debug, Clone, Default)]
pub struct Tasks {
    running: Arc<Mutex<Vec<RunningTask>>>,
}

#[derive(Debug)]
struct RunningTask {
    name: &'static str,
    handle: Handle,
}

#[derive(Debug)]
enum Handle {
    Task(tokio::task::JoinHandle<()>),
    Thread(JoinHandle<()>),
}

impl Tasks {
    /// Creates an empty set.
    pub fn new() -> Tasks {
        Tasks::default()
    }

    /// Starts a task on the runtime of the caller.
    pub fn spawn(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) {
        self.spawn_boxed(name, Box::pin(work));
    }

    /// Not generic, so that tokio's task machinery is compiled once.
    #[expect(clippy::disallowed_methods, reason = "this is the place where tasks start")]
    fn spawn_boxed(&self, name: &'static str, work: BoxFuture<'static, ()>) {
        self.keep(RunningTask { name, handle: Handle::Task(tokio::spawn(work)) });
    }

    /// Starts a thread. It can reach the runtime's tasks if the caller runs inside a runtime.
    ///
    /// # Errors
    /// When the operating system cannot create a thread.
    pub fn thread(&self, name: &'static str, kind: ThreadKind, work: impl FnOnce() + Send + 'static) -> io::Result<()> {
        let runtime = tokio::runtime::Handle::try_current().ok();
        // The kernel keeps 15 bytes of a thread's name.
        let short_name: String = name.chars().filter(char::is_ascii).take(15).collect();
        let handle = std::thread::Builder::new().name(short_name).spawn(move || {
            THREAD_KIND.set(kind);
            let _entered = runtime.as_ref().map(tokio::runtime::Handle::enter);
            work();
        })?;
        self.keep(RunningTask { name, handle: Handle::Thread(handle) });
        Ok(())
    }

    /// Names of the running tasks and threads.
    pub fn running(&self) -> Vec<&'static str> {
        self.lock().iter().filter(|running| !running.handle.is_finished()).map(|running| running.name).collect()
    }

    /// Waits until all tasks and threads have ended, or `within` has passed; returns the names of those still running.
    ///
    /// A late task is cancelled; a late thread cannot be, and keeps running.
    pub async fn join(&self, within: Duration) -> Vec<&'static str> {
        let deadline = Instant::now() + within;
        let mut late = Vec::new();
        loop {
            // One at a time, because a task may start others while it is joined.
            let next = self.lock().pop();
            let Some(RunningTask { name, handle }) = next else { break };
            match handle {
                Handle::Task(mut task) => match tokio::time::timeout_at(deadline, &mut task).await {
                    Ok(Ok(())) => {}
                    Ok(Err(error)) => tracing::error!(task = name, panicked = error.is_panic(), "task failed"),
                    Err(_) => {
                        task.abort();
                        late.push(name);
                    }
                },
                Handle::Thread(thread) => {
                    if !join_thread(name, thread, deadline).await {
                        late.push(name);
                    }
                }
            }
        }
        late.reverse();
        late
    }

    fn keep(&self, running: RunningTask) {
        let mut all = self.lock();
        all.retain(|running| !running.handle.is_finished());
        all.push(running);
    }

    fn lock(&self) -> parking_lot::MutexGuard<'_, Vec<RunningTask>> {
        self.running.lock()
    }
}

impl Handle {
    fn is_finished(&self) -> bool {
        match self {
            Handle::Task(task) => task.is_finished(),
            Handle::Thread(thread) => thread.is_finished(),
        }
    }
}

/// The end of a thread cannot be awaited, so it is polled until the deadline. Returns whether it has ended.
async fn join_thread(name: &'static str, thread: JoinHandle<()>, deadline: Instant) -> bool {
    while !thread.is_finished() {
        if Instant::now() >= deadline {
            return false;
        }
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    if thread.join().is_err() {
        tracing::error!(thread = name, "thread panicked");
    }
    true
}

thread_local! {
    static THREAD_KIND: Cell<ThreadKind> = const { Cell::new(ThreadKind::Worker) };
}

/// Makes every panic one log line, and a panic of a writer thread the end of the process, unless it is contained
/// ([`basics::contain_panic`]).
///
/// `flush` runs before the process exits, with a timeout of one second.
pub fn install_panic_hook(flush: impl Fn() + Send + Sync + 'static) {
    let flush = Arc::new(flush);
    std::panic::set_hook(Box::new(move |info| {
        let message = info
            .payload()
            .downcast_ref::<&str>()
            .map(|text| (*text).to_owned())
            .or_else(|| info.payload().downcast_ref::<String>().cloned())
            .unwrap_or_default();
        let location = info.location().map(ToString::to_string).unwrap_or_default();
        let thread = std::thread::current();
        let panic = message.as_str();
        let location = location.as_str();
        let thread = thread.name().unwrap_or("unnamed");
        if basics::is_panic_contained() {
            tracing::warn!(panic, location, thread, "recovered from a panic; a later message says what was affected");
            return;
        }
        let is_fatal = THREAD_KIND.get() == ThreadKind::Writer;
        // Two call sites, so that the fatal panic is logged even when the repeat limit suppresses others.
        if is_fatal {
            tracing::error!(
                panic,
                location,
                thread,
                "a writer thread panicked (this is a bug); exiting, and the next start will replay the log"
            );
        } else {
            tracing::error!(panic, location, thread, "panic (this is a bug)");
        }
        if is_fatal {
            let flush = Arc::clone(&flush);
            let flusher = std::thread::Builder::new().name("last words".into()).spawn(move || flush());
            if let Ok(flusher) = flusher {
                let end = std::time::Instant::now() + Duration::from_secs(1);
                while !flusher.is_finished() && std::time::Instant::now() < end {
                    std::thread::sleep(Duration::from_millis(5));
                }
            }
            std::process::exit(ExitCode::Internal.number());
        }
    }));
}

#[cfg(test)]
mod tests;
