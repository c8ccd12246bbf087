//! Publishes the data of a collector to a bucket, and follows the collectors that publish there.
