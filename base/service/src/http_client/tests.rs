use super::*;
use std::io::{BufRead, BufReader, Write};
use testkit::DEADLINE;

async fn post(url: String) -> Result<Response<Incoming>, HttpClientError> {
    HttpClient::new(None, DEADLINE).request(Request::post(url).body(Full::from("body\n")).unwrap()).await
}

#[tokio::test]
async fn a_path_that_would_be_normalised_is_refused() {
    for path in ["/a/..", "/./a", "/a/%2E%2e/b", "/a/.%2e?b", "/a\\b"] {
        let result = post(format!("http://127.0.0.1:1{path}")).await;
        assert!(matches!(result, Err(HttpClientError::AmbiguousPath)), "{path}");
    }
    for path in ["/.well-known/a..b", "/...", "/a%2F..", "/a?b=/../"] {
        assert!(check_path(&path.parse().unwrap()).is_ok(), "{path}");
    }
}

#[tokio::test]
async fn an_error_shows_no_secret_of_the_url() {
    let error = post("http://me:secret@127.0.0.1:1/secret?secret".to_owned()).await.unwrap_err();
    let shown = format!("{} {error:?}", basics::error_chain(&error));
    assert!(error.is_connect() && !shown.contains("secret"), "{shown}");
}

#[tokio::test]
async fn a_request_has_a_content_length_and_follows_no_redirect() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let server = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        let lines = BufReader::new(&stream).lines().map(Result::unwrap);
        let head: Vec<String> = lines.take_while(|line| line != "body").collect();
        stream.write_all(b"HTTP/1.1 302 Found\r\nlocation: /other\r\ncontent-length: 2\r\n\r\nno").unwrap();
        head
    });
    let response = post(format!("http://{address}/")).await.unwrap();
    assert_eq!(response.status(), 302);
    assert_eq!(http_body::Body::size_hint(response.body()).exact(), Some(2));
    assert!(server.join().unwrap().contains(&"content-length: 5".to_owned()));
}
