//! A client for an object store with the S3 API.
