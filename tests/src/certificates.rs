//! Certificates for tests of TLS, made by `openssl`.

use crate::environment::{require_program, run};
use std::fs;
use std::path::{Path, PathBuf};

/// An authority and what it has signed, as files.
#[derive(Debug)]
pub struct Authority {
    dir: PathBuf,
}

impl Authority {
    /// Makes `authority.pem` in `dir`.
    pub fn new(dir: &Path) -> Authority {
        require_program("openssl");
        // Without it, certificates get the extensions of whatever the machine is configured for.
        fs::write(dir.join("openssl.cnf"), "[req]\ndistinguished_name = name\n[name]\n")
            .expect("the directory can be written");
        let authority = Authority { dir: dir.to_owned() };
        let extensions = ["-addext", "basicConstraints=critical,CA:TRUE", "-addext", "keyUsage=critical,keyCertSign"];
        authority.make("authority", &extensions);
        authority
    }

    /// Signs a certificate with this subject alternative name: `NAME.pem` and `NAME.key`.
    pub fn issue(&self, name: &str, subject: &str) {
        let authority = self.path("authority.pem");
        let key = self.path("authority.key");
        let subject = format!("subjectAltName={subject}");
        self.make(name, &["-CA", &authority, "-CAkey", &key, "-addext", &subject]);
    }

    fn make(&self, name: &str, more: &[&str]) {
        let config = self.path("openssl.cnf");
        let key = self.path(&format!("{name}.key"));
        let certificate = self.path(&format!("{name}.pem"));
        let common_name = format!("/CN={name}");
        let mut words =
            vec!["req", "-x509", "-config", &config, "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"];
        words.extend(["-noenc", "-days", "2", "-subj", &common_name, "-keyout", &key, "-out", &certificate]);
        words.extend(more);
        run("openssl", &words).unwrap_or_else(|error| panic!("{error}"));
    }

    /// The path of one of its files.
    pub fn path(&self, file: &str) -> String {
        self.dir.join(file).display().to_string()
    }
}
