use super::key;
use crate::{Bucket, BucketError, BucketSettings};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use testkit::s3::{LyingBucket, Requests};

const ROLE: &str = r#"{"AccessKeyId":"role","SecretAccessKey":"s","Token":"t","Expiration":"2200-01-01T00:00:00Z"}"#;

/// The access key that a client with this environment signs with, or its error.
fn access_key(variables: &[(&str, &str)]) -> Result<String, BucketError> {
    let store = LyingBucket::start();
    let settings = BucketSettings { url: store.url().parse()?, endpoint: None, region: None, ca_file: None };
    let bucket = Bucket::open(&settings, &|name: &str| match name {
        "AWS_ENDPOINT_URL" => Some(store.endpoint()),
        _ => variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned()),
    })?;
    bucket.wait(bucket.get(&key("x"), 1))?;
    assert!(!format!("{bucket:?}").contains("hunter2"));
    Ok(store.seen(&Requests::all()).remove(0).client)
}

/// A service that answers its requests with these bodies in turn, and returns their heads.
fn agent(bodies: &'static [&'static str]) -> (String, std::thread::JoinHandle<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let serve = move |body: &&str| {
        let (mut connection, _) = listener.accept().unwrap();
        let head = BufReader::new(&connection).lines().map(Result::unwrap).take_while(|line| !line.is_empty());
        let head = head.collect::<Vec<_>>().join("\n");
        write!(connection, "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len())
            .unwrap();
        head
    };
    (url, std::thread::spawn(move || bodies.iter().map(serve).collect()))
}

#[test]
fn the_environment_comes_before_the_profile_and_the_credentials_before_the_configuration() {
    let home = tempfile::tempdir().unwrap();
    let keys = |id: &str| format!("aws_access_key_id = {id}\naws_secret_access_key=hunter2\n");
    let config = format!(
        "[default]\n{}# a comment\n[profile ci]\n{}s3 =\n  aws_access_key_id = nested\n[profile sso]\nsso_session = x\n",
        keys("overridden"),
        keys("ci")
    );
    std::fs::create_dir(home.path().join(".aws")).unwrap();
    std::fs::write(home.path().join(".aws/config"), config).unwrap();
    std::fs::write(home.path().join(".aws/credentials"), format!("[default]\r\n{}", keys("usual"))).unwrap();
    let home = ("HOME", home.path().to_str().unwrap());
    assert_eq!(access_key(&[home]).unwrap(), "usual");
    assert_eq!(access_key(&[home, ("AWS_PROFILE", "ci")]).unwrap(), "ci");
    let of_environment = [home, ("AWS_ACCESS_KEY_ID", "env\n"), ("AWS_SECRET_ACCESS_KEY", "hunter2")];
    assert_eq!(access_key(&of_environment).unwrap(), "env");
    let errors = [
        (("AWS_PROFILE", "typo"), "correct AWS_PROFILE"),
        (("AWS_PROFILE", "sso"), "export-credentials"),
        (("AWS_SECRET_ACCESS_KEY", "hunter2"), "set both"),
    ];
    for (variable, advice) in errors {
        let error = access_key(&[home, variable]).unwrap_err().to_string();
        assert!(error.contains(advice) && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn a_pod_and_an_instance_get_the_keys_of_their_role() {
    let token = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(token.path(), "pod-token").unwrap();
    let (url, heads) = agent(&[ROLE]);
    let token_file = ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", token.path().to_str().unwrap());
    assert_eq!(access_key(&[("AWS_CONTAINER_CREDENTIALS_FULL_URI", &url), token_file]).unwrap(), "role");
    assert!(heads.join().unwrap().contains("authorization: pod-token"));
    let without_token = access_key(&[("AWS_CONTAINER_CREDENTIALS_FULL_URI", &url)]).unwrap_err().to_string();
    assert!(without_token.contains("set AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"), "{without_token}");
    let (url, heads) = agent(&["session", "collector", ROLE]);
    assert_eq!(access_key(&[("AWS_EC2_METADATA_SERVICE_ENDPOINT", &url)]).unwrap(), "role");
    assert!(heads.join().unwrap().contains("security-credentials/collector"));
}

#[test]
fn a_web_identity_is_never_sent_without_tls() {
    let token = tempfile::NamedTempFile::new().unwrap();
    let service = LyingBucket::start();
    std::fs::write(token.path(), "hunter2").unwrap();
    let error = access_key(&[
        ("AWS_WEB_IDENTITY_TOKEN_FILE", token.path().to_str().unwrap()),
        ("AWS_ROLE_ARN", "arn:aws:iam::1:role/r"),
        ("AWS_ENDPOINT_URL_STS", &service.endpoint()),
    ]);
    let error = error.unwrap_err().to_string();
    assert!(error.contains("web identity") && error.contains("https://") && !error.contains("hunter2"), "{error}");
    assert_eq!(service.seen(&Requests::all()), []);
}

#[test]
fn without_any_source_the_error_says_so() {
    for variable in [("AWS_EC2_METADATA_DISABLED", "true"), ("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://127.0.0.1:1")]
    {
        assert!(matches!(access_key(&[variable]), Err(BucketError::NoCredentials)));
    }
}
