//! A real RabbitMQ with a directory of its own.

use std::ops::{Deref, DerefMut};
use tempfile::TempDir;
use testkit::rabbitmq::RabbitMq;

/// The broker ends before its directory goes.
pub(super) struct Broker {
    running: RabbitMq,
    _dir: TempDir,
}

impl Broker {
    /// The newest that is installed.
    pub(super) fn start() -> Broker {
        let dir = tempfile::tempdir().unwrap();
        Broker { running: RabbitMq::start(dir.path()).unwrap(), _dir: dir }
    }

    /// Starts a broker with additional settings.
    pub(super) fn start_with(settings: &str) -> Broker {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("rabbitmq.conf"), settings).unwrap();
        Broker { running: RabbitMq::start(dir.path()).unwrap(), _dir: dir }
    }

    /// Version 3.10.
    pub(super) fn start_of_debian() -> Broker {
        let dir = tempfile::tempdir().unwrap();
        Broker { running: RabbitMq::start_of_debian(dir.path()).unwrap(), _dir: dir }
    }
}

impl Deref for Broker {
    type Target = RabbitMq;

    fn deref(&self) -> &RabbitMq {
        &self.running
    }
}

impl DerefMut for Broker {
    fn deref_mut(&mut self) -> &mut RabbitMq {
        &mut self.running
    }
}
