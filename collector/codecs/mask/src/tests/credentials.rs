//! The default masks what is surely a credential, and nothing else.

use super::check_with;
use super::ways_in::{LOGS, attribute, otlp, record_with};
use crate::suspects::has_suspect;
use crate::{MARKER, MaskJob, MaskRule, Preset, RequestForm, Suspects, has_secrets, mask_request, mask_text};
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::common::v1::{AnyValue, ArrayValue, KeyValue};
use std::sync::LazyLock;

pub(super) static DEFAULT: LazyLock<MaskRule> =
    LazyLock::new(|| MaskRule::new(&[Preset::Credentials], &[], &[]).unwrap());

/// Masks a request as admission does. `None` if it stays as it came.
pub(super) fn by_default(form: RequestForm, request: &[u8]) -> Option<String> {
    let suspects = Suspects::find(request)?;
    let rules = [&*DEFAULT];
    let job = MaskJob { suspects: Some(&suspects), ..MaskJob::new(form, &rules, 2 * request.len() + 8_192) };
    let masked = has_secrets(request, &job).then(|| mask_request(request, &job).unwrap().message)?;
    Some(String::from_utf8_lossy(&masked).into_owned())
}

/// Checks each line alone, beside a rule that makes the search read every text, and as the body of a request.
#[track_caller]
fn check(lines: &str) {
    let unrelated = MaskRule::new(&[], &[], &["unrelated"]).unwrap();
    let mut wrong = Vec::new();
    for line in lines.lines().map(|line| line.trim_start().replace('↵', "\n")).filter(|line| !line.is_empty()) {
        let (input, want) = super::input_and_output(&line);
        let in_request = by_default(LOGS, &otlp(record_with(&input, Vec::new())));
        let got = [mask_text(&[&DEFAULT], &input), mask_text(&[&unrelated, &DEFAULT], &input)];
        if got != [&*want; 2] || !in_request.map_or(input == want, |masked| masked.contains(&want)) {
            wrong.push(format!("{line}\n    {}\n    {}", got[0], got[1]));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn headers_are_masked() {
    check(
        r#"
        Host: shop↵Authorization: «Bearer abc»↵Cookie: «a=1&b=2; sid=x»↵Accept: */*
        Authorization: «Basic a2ltOmh1bnRlcjI=» status=401
        sent Proxy-Authorization: «Digest username="kim", response="9f"»
        authorization="«AWS4-HMAC-SHA256 Credential=a/b, Signature=9f»" authorization=«9f8a7b6c»
        {"headers":{"authorization":"«Bearer abc»","set-cookie":‹["sid=a; Path=/"]›,"x-api-key":"«k-123»","host":"shop"}}
        map[Authorization:«[Bearer abc]» Cookie:«[sid=a]» Host:[shop]]
        [(b'host', b'shop'), (b'authorization', b'«Bearer abc»'), (b'cookie', b'«sid=a»')]
        {"req":{"cookies":{"sid":"«a1»"}},"HTTP_COOKIE":"«sid=a»"}
        curl -H 'Authorization: «token abc123»' https://shop
        got Bearer «mF_9.B5f-4.1JqM». Basic «a2ltOmh1bnRlcjI=» too
        <Authorization Token «9f8a7b6c»> <Authorization Digest «username=kim, response=9f»>
        Cookie(version=0, name='sessionid', value='«k2j3h4»', port=None) Cookie{name=SESSION, value=«YjQ1», path=/}
        <RequestsCookieJar[<Cookie sid=«a1b2» for shop/>]>
        cookies={'sessionid': '«x7k2m9q4w8e1r5t3y6u0»', 'theme': 'dark'}
        X-CSRFToken: «k2j3h4»↵X-XSRF-TOKEN: «k2j3h4»↵csrfmiddlewaretoken=«k2j3h4»&next=/
        sent b'GET / HTTP/1.1\r\nCookie: «a=b»\r\nAuthorization: «Basic a2ltOmh1bnRlcjI=»\r\nHost: shop\r\n'
        "#,
    );
}

#[test]
fn passwords_and_secrets_are_masked() {
    check(
        r#"
        level=info password=«letmein» user=kim DB_PASSWORD="«correct horse»" passWord=«1234»
        GET /login?user=kim&password=«a%26b»&api_key=«abc123»&access_token=«abc» HTTP/1.1
        {"password":"«x1»","newPassword":‹482913›,"client_secret":"«shop-key»","secret":"«s3cr3t-value»","n":1}
        msg="body {\"password\":\"«hunter2»\"}" next=%2Flogin%3Fpassword%3D«hunter2»
        {'passwd': '«a b»', 'user': 'kim'} User(name=kim, password=«hunter2», age=3) {User:kim Password:«hunter2»}
        password: «letmein»↵user: kim
        [db]↵password = «letmein»↵  api_key = «k7x2m9»
        mysql --password «letmein» --host db
        password: «hunter2» rejected for kim
        invalid password: «hunter2» for kim; login with password: «opensesame»
        Using generated security password: «8e557245-73e2-4286-969a-ff57fe326336»
        password=«$ecret» pwd=«@dmin»
        {"password":"«Tr0ub4dor(3)»","pwd":"«1234-5678»","passwd":"«$uperB»"} postgres://app:«9fK/2aBc»@db/x
        ImmutableMultiDict([('user', 'kim'), ('password', '«Hunter2x7»')]) [('X-Auth-Token', '«9f8a7b6c»')]
        <QueryDict: {'user': ['kim'], 'password': «['Hunter2x7']»}> SECRET_KEY_FALLBACKS = «['old-key']»
        port 6379↵requirepass «foobared»↵masterauth "«letmein»"
        CONFIG SET requirepass «hunter2» by kim
        jdbc:oracle:thin:scott/«tiger»@db:1521/shop
        Server=db;Uid=kim;Pwd=«x1y2»;Database=shop
        psql --password «hunter2» --db-password=«x2» --host db
        {"args":["--password","«letmein»","db"],"env":[{"name":"DB_PASSWORD","value":"«letmein»"},{"name":"A","value":"b"}]}
        <user>kim</user><password>«a b»</password> password=«Some("a b")»
        AWS_SECRET_ACCESS_KEY=«wJalrXUtnFEMI/K7MDENG» SECRET_KEY=«django-insecure» GITHUB_TOKEN=«abc» 비밀번호=«a1»
        token=«9f8a7b6c5d4e3f2a1b0c» secret=«hunter2»
        CREATE USER kim WITH PASSWORD '«a''b»'; ALTER USER 'kim' IDENTIFIED BY '«x»'
        postgres://kim:«p@ss»@db/shop redis://:«a/b»@cache kim:«x1»@tcp(db:3306)/shop https://kim:«123456»@shop
        {"url":"amqp:\/\/kim:«guest»@mq"} next=https%3A%2F%2Fkim%3A«x1»%40shop
        "#,
    );
}

#[test]
fn private_keys_and_tokens_of_known_formats_are_masked() {
    let random = "aB3dE6gH9jK2mN5pQ8sT1vW4yZ7cF0iL3oR6uX9bD2e";
    let prefixes = "ghp_ gho_ ghu_ ghs_ ghr_ npm_ hf_ dop_v1_ shpat_ shpss_ sk_live_ rk_test_ whsec_ github_pat_ glpat- \
        GOCSPX- pypi-AgE dckr_pat_ AIza otr_ xoxb-1 xapp-1 sk- sk-proj- sk-ant-api03- glsa_ ya29. hvs. hvb. \
        SG.0123456789abcdefghijkl. eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.";
    for prefix in prefixes.split(' ') {
        check(&format!("«{prefix}{random}»\nused «{prefix}{random}» twice\nkey%A3%BA«{prefix}{random}»"));
    }
    check(&format!(
        "https://hooks.slack.com/services/«T01/B02/{random}» https://discord.com/api/webhooks/12/«{random}»
        https://api.telegram.org/bot«123456:{random}»/send
        https://a.webhook.office.com/webhookb2/«{random}»
        AccountName=a;AccountKey=«{random}{random}==»;Suffix=b"
    ));
    check(concat!("«AKIA", "IOSFODNN7EXAMPLE»\n«ASIA", "IOSFODNN7EXAMPLE»"));
    check(concat!("a «-----BEGIN RSA PRIVATE", " KEY-----↵MIIE↵-----END RSA PRIVATE KEY-----» b"));
    check(concat!("a «-----BEGIN PGP PRIVATE", " KEY BLOCK-----↵↵lQOYBF0123456789abc cut»"));
}

#[test]
fn words_about_credentials_stay() {
    check(concat!(
        r#"
        time_to_first_token=0.25 ttft_token=1234 input_tokens=12 max_tokens: 4096 token_count=7 token=hello token=USDC
        {"time_to_first_token":1532,"token":" the","next_page_token":"CiAKGjBpNDd2Nmp2Zml2cXRwYjBpOXA","eos_token":"</s>"}
        NextToken=AAEAAaB3dE6gH9jK2mN5pQ8sT page.token=aB3dE6gH9jK2mN5pQ8sT token=0xdAC17F958D2ee523a2206206994597C13D831ec7
        NoCredentials: Unable to locate credentials; NoCredentialProviders: no valid providers; credentials: include
        password_length=12 password=null has_password=1 password_policy=strong password="" password= user=kim
        password: must not be empty
        {"errors":{"password":["can't be blank"],"passwd":"size must be between 8 and 64","pwd":"required"}}
        {"password":{"type":"string","minLength":8},"fields":["password","email2"],"grant_type":"password"}
        password=*** password=[FILTERED] password=<redacted> password=${DB_PASSWORD} password=%s password=xxxxx
        UPDATE users SET password = $1, secret = ? WHERE u.password = p.password AND api_key=:key
        connect(user=user, password=password, secret=self.secret, api_key=os.environ["KEY"], pwd=getpass())
        File "db.py", line 7, in connect↵    password = load(↵    self.passwd = user_input↵    pwd = answer or ''
        input('Password: ', stream=None); f"password={password!r}"; def build(password: bytes); passwd:shell
        use --password or --key; ['NSHTTPCookie', 'NSHTTPCookieStorage']
        Failed password for root from 10.0.0.7 port 22 ssh2; Accepted password for kim; password authentication failed
        Access denied for user 'a'@'b' (using password: YES)
        kim : TTY=pts/0 ; PWD=/Users/Kim ; USER=root ; COMMAND=/usr/bin/passwd kim ; NOPASSWD: ALL
        passwd[812]: changed; passwd: password updated successfully; pam_unix(passwd:chauthtok): changed
        passwd: files systemd
        open /etc/passwd: permission denied; POST /reset-password: 200; GET /oauth/token: 503; shop/vault-secret:1.2.3
        failed to read password: interrupted; failed to get secret: prod-db1; Reset password: user4217
        Password: authentication failed for kim
        Wrong password: attempt 3 of 5, changed password: robert, bad password: ORA-01017, password: kim@shop.kr is unknown
        usage: login <password> <host> --password-stdin --no-password database; the --password option is required
        secretName=tls-cert secret="tls-cert" secret=shop/db-2 secret=grafana existingSecret: redis-auth-v2
        {"volumes":[{"secret":{"secretName":"default-token-x7k2p","defaultMode":420}}],"secretKeyRef":{"key":"password"}}
        secret:↵  secretName: shop-tls↵  optional: false
        Volume{Secret:&SecretVolumeSource{SecretName:shop-tls,},Secret:nil,} arn:aws:secretsmanager:eu:1:secret:prod-Ab1Cd2
        authorization=approved {"authorization":"declined"} {"authorization":"not_required"} authorization=AlwaysAllow
        {"authorization":"Node,RBAC","access_token":"refreshed","refresh_token":"not_found"} access_token=cached
        total_api_token=15320 {"password":"too_short","passwd":"does_not_match"} weak_password=detected
        last_password=2026-01-01T00:00:00Z {"password":"2026-01-01 09:00:00.123+09:00"}
        fencing token: 8e557245-73e2-4286-969a-ff57fe326336, next page token=aB3dE6gH9jK2mN5pQ8sT
        requirepass is not set; check masterauth and requirepass settings
        <Authorization failed for kim> <Cookie banner shown> cookies={'theme': 'dark', 'visits': '1234'}
        Bearer 0x000005a1 released; password=2027-01-05 password=varchar(255)
        fields = ('password', 'email') + ('password1', 'password2') jdbc:oracle:thin:@//db:1521/shop
        Authorization failed; authorization: denied; Authorization: user kim may not; authorization=allowed
        {"authorization.k8s.io/decision":"allow","authorization":{"granted":true},"card_authorization":"A1B2C3D4"}
        Authorization: Bearer <token>↵Authorization: Bearer↵Authorization: Basic auth failed
        WWW-Authenticate: Bearer realm="shop", Bearer token is missing, bearer eps-bearer-5, basic configuration
        cookie=0x0 cookie: 12345 cookie=chocolate cookie_consent=yes {"cookie":{"secure":true}}
        RequestHeader(apiKey=OFFSET_COMMIT, apiVersion=8) api_key=3 ApiKey=Fetch api_key_id=k-123
        private_key=/etc/ssl/shop.key ssl.key.password = null proxy_pass=backend1 first_pass=a1b2c3
        https://shop:443?u=kim@a.kr http://db:8080/users/kim@a.kr docker://nginx:1.27@sha256:0a1b ssh://git@shop:22/a
        postgres://kim:***@db postgres://kim:xxxxx@db postgres://kim:${PW}@db akka://shop@db:2552 ['http://a:80','b@c.kr']
        sk-payment-gateway-service-7d9f8b6c5 task-0123456789abcdef01234567 Asia/Seoul ASIAPACIFICSOUTHEAST hf_hub_download_to_the_cache
        npm_config_registry=a npm_package_dependencies_express=4 비밀번호: 8자 이상이어야 합니다
        "#,
        "expected -----BEGIN PRIVATE",
        " KEY----- but found a certificate",
    ));
}

#[test]
fn a_text_is_never_masked_for_its_size() {
    let many = "postgres://kim:«x1»@db password=null ".repeat(5_000) + "end";
    check_with(&DEFAULT, &many);
    check_with(&DEFAULT, &format!("password=$1 %{}41", "25".repeat(12)));
}

#[test]
fn a_literal_is_found_across_windows() {
    for padding in 8_170..8_200 {
        assert!(has_suspect(format!("{} password=a", "z".repeat(padding)).as_bytes()), "{padding}");
    }
}

#[test]
fn ordinary_words_are_ruled_out_without_a_search() {
    for line in [
        "token expired; 12 input_tokens; Failed password for root; tests passed; Bearer token is missing",
        "GET http://shop:8080/a?to=kim@a.kr key=7 task-0123456789 Asia/Seoul Authorization failed",
        r#"(using password: YES) {"authorization":"[Redacted]","token_count":1,"secretName":"a"}"#,
    ] {
        assert!(!has_suspect(line.as_bytes()), "{line}");
    }
}

#[test]
fn attributes_are_judged_by_key_and_value() {
    let is_masked = |attribute: KeyValue| by_default(LOGS, &otlp(record_with("paid", vec![attribute]))).is_some();
    let typed =
        |key: &str, value: Value| KeyValue { value: Some(AnyValue { value: Some(value) }), ..attribute(key, "") };
    let list = |text: &str| Value::ArrayValue(ArrayValue { values: Vec::from_iter(attribute("", text).value) });
    for (key, value) in [
        ("authorization", "opensesame"),
        ("http.request.header.cookie.0", "abc"),
        ("db.password", "postgres"),
        ("user[password]", "a"),
        ("password.value", "a"),
        ("refreshToken", "abc"),
    ] {
        assert!(is_masked(attribute(key, value)), "{key}");
    }
    assert!(is_masked(typed("http.request.header.authorization", list("Bearer a"))));
    assert!(is_masked(typed("password", Value::IntValue(482_913))));
    for (key, value) in [
        ("gen_ai.token.type", "input"),
        ("k8s.secret.name", "shop-tls"),
        ("secret", "shop-tls"),
        ("aspnetcore.authorization.result", "success"),
        ("password.strength", "3f9c01"),
        ("authorization", "denied"),
    ] {
        assert!(!is_masked(attribute(key, value)), "{key}");
    }
    assert!(!is_masked(typed("time_to_first_token", Value::IntValue(15_320))));
    assert!(!is_masked(typed("password", Value::BoolValue(true))));
    assert!(!is_masked(typed("password", list("is too short"))));
}

#[test]
fn labels_that_name_something_stay() {
    let is_masked = |name: &str, value: &str| {
        let mut labels = Vec::new();
        let mut request = Vec::new();
        codecs::remote_write::write::push_labels([(name, value)], &mut labels);
        codecs::remote_write::write::push_sample(&labels, 1, 1.0, None, &mut request);
        by_default(RequestForm::RemoteWrite, &request).is_some()
    };
    for (name, value) in [
        ("secret", "tls-cert"),
        ("secret", "oauth2"),
        ("secret", "sh.helm.release.v1.shop.v7"),
        ("token", "output"),
        ("api_key", "list_offsets"),
        ("method", "password"),
    ] {
        assert!(!is_masked(name, value), "{name}={value}");
    }
    assert!(is_masked("password", "letmein") && is_masked("instance", "redis://:x1@cache:6379"));
}

#[test]
fn a_secret_is_masked_in_the_other_texts_of_its_record_unless_it_is_a_word() {
    let attributes = vec![attribute("password", "hunter2"), attribute("db.password", "postgres")];
    let body = r#"{"msg":"postgres refused\nhunter2, not hunter22"}"#;
    let masked = by_default(LOGS, &otlp(record_with(body, attributes))).unwrap();
    assert!(masked.contains(&format!(r"postgres refused\n{MARKER}, not hunter22")), "{masked}");
}

#[test]
fn an_unknown_field_with_a_secret_is_left_out() {
    let mut request = otlp(record_with("paid", Vec::new()));
    codecs::MessageWriter::new(&mut request).bytes(99, b"password=hunter2");
    assert!(!by_default(LOGS, &request).unwrap().contains("hunter2"));
}
