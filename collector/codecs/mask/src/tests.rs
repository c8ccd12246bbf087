mod copies;
mod corpus;
mod credentials;
mod real_data;
mod requests;
mod ways_in;

use super::*;
use proptest::prelude::*;
use serde_json::{Value, json};

fn presets() -> MaskRule {
    MaskRule::new(&Preset::ALL, &[], &[]).unwrap()
}

/// `text` has each secret between `«` and `»`, or between `‹` and `›` where its marker needs quotes.
fn input_and_output(text: &str) -> (String, String) {
    let input = text.replace(['«', '»', '‹', '›'], "");
    let want = regex::Regex::new("(?s)«.*?»").unwrap().replace_all(text, MARKER);
    let want = regex::Regex::new("(?s)‹.*?›").unwrap().replace_all(&want, "\"[masked]\"");
    (input, want.into_owned())
}

#[track_caller]
fn check_with(rule: &MaskRule, text: &str) {
    let (input, want) = input_and_output(text);
    assert_eq!(mask_text(&[rule], &input), want, "input: {input}");
}

#[track_caller]
fn check(texts: &[&str]) {
    let rule = presets();
    for text in texts {
        check_with(&rule, text);
    }
}

#[test]
fn a_secret_is_reported_as_the_values_that_it_holds() {
    let rule = MaskRule::new(&[], &["to"], &[]).unwrap();
    let check = |text: &str, wanted: &[&str], unwanted: &[&str]| {
        let mut found = Vec::new();
        secrets_in_text(&[&rule], text, &mut |value| found.push(value.to_owned()));
        let has = |value: &&str| found.iter().any(|candidate| candidate == value);
        assert!(wanted.iter().all(has) && !unwanted.iter().any(has), "{text}: {found:?}");
    };
    for text in [
        r#"INFO signup {"to":"kim@a.kr"}"#,
        "signup to=kim@a.kr, plan=pro",
        "GET /signup?plan=a&to=kim%40a.kr#top 200",
        "GET /login?next=%2F%3Fto%3Dkim%2540a.kr 200",
        r#"msg="body {\"to\":[\"kim\\u0040a.kr\"]}""#,
        "(sent to=<kim@a.kr>).",
        "sent to=kim@a.kr.",
        "to=kim@a.kr|plan=pro",
        "To: kim@a.kr signed up today",
        "To: Kim Minsu <kim@a.kr>",
        "map[to:[lee@a.kr kim@a.kr]]",
        "mail --to kim@a.kr",
        r#"{"name": "to", "value": "kim@a.kr"}"#,
    ] {
        check(text, &["kim@a.kr"], &["plan", "signed", "today"]);
    }
    for text in [
        r#"got {"to": {"name": "Park Jisoo", "phone": 1012345678}}"#,
        "got {'to': {'name': 'Park Jisoo', 'phone': 1012345678}}",
        "Mail(to=User(name=Park Jisoo, phone=1012345678))",
        "<to><name>Park Jisoo</name><phone>1012345678</phone></to>",
        "to:\n  name: Park Jisoo\n  phone: 1012345678\nplan: pro",
    ] {
        check(text, &["Park Jisoo", "1012345678"], &["name", "/name", "phone", "User", "pro"]);
    }
    check("sent to=10.0.0.7:25", &["10.0.0.7"], &[]);
    check("To: kimminsu (new)", &["kimminsu"], &[]);
    check(r#"to="Park, Jisoo." to=null to=<nil>"#, &["Park, Jisoo."], &["Park", "null", "nil", "<nil>"]);
}

#[test]
fn a_field_is_found_in_every_way_of_writing_pairs() {
    check(&[
        "level=info password=«hunter2» user=kim",
        r#"password="«two \"words\"»" user=kim"#,
        "password= user=kim",
        "PASSWORD = «hunter2»",
        "GET /login?user=kim&password=«a%26b»&next=/ HTTP/1.1",
        "password=«a&b»&user=kim",
        "user%5Bpassword%5D=«x»&user[password]=«y»",
        "Host: shop\r\nAuthorization: «Digest a=1, b=2»\r\nAccept: */*",
        "sent Authorization: «Bearer abc» to shop",
        "sent Cookie: «a=1; b=2» to shop",
        "Server=db;Pwd=«x1»;Database=shop",
        "User(name=kim, password=«x1», age=3) User(password=«x2»)",
        "{'password': '«x 1»', 'user': 'kim'}",
        r#"Parameters: {"password"=>"«x»"}"#,
        "map[Authorization:«[Bearer x]» Host:[shop]]",
        "psql --password «x1» --db-password=«x2» --no-password --host db",
        "\u{1b}[36mpassword\u{1b}[0m=«x1»",
        "로그인실패password=«x1» 사용자비밀번호: «x2»",
        r#"stdout F {"password":‹1234›,"api-key":"«k»","secret":‹{"a":"}"}›,"n": ‹4111111111111111›}"#,
        r#"{"user":"kim","password":"«cut of»"#,
        r#"msg="body {\"password\":\"«x»\"}" user=kim"#,
        r#"POST "{\x22password\x22:\x22«x»\x22}" 200"#,
        "next=https%3A%2F%2Fshop%2F%3Ftoken%3D«x1»%26a%3D1",
    ]);
}

#[test]
fn a_field_is_found_in_brackets_and_flattened_keys() {
    check(&[
        r#"{"user[password]":"«S»","a['token']":"«S»","password[0]":"«S»","http.request.header.cookie.0":"«S»"}"#,
        r#"{"password.value":"«S»","req.headers.cookie.sid":"«S»","cookie_0":"«S»","gen_ai.token.type":"input"}"#,
        "password[0]=«S»&user[password][]=«S»&user[name]=kim cookie.1=«S» 비밀번호[0]=«S»",
        r#"got {"user[password]":‹12›,"a":1}"#,
    ]);
    let rule = MaskRule::new(&[], &["user.email", "a[b]"], &[]).unwrap();
    check_with(&rule, r#"{"user[email]":"«S»","user[0].email":"«S»","a[b]":"«S»","user[id]":"1","user.2email":"1"}"#);
    check_with(&rule, "user[email]=«S» shop[email]=a");
}

#[test]
fn a_flattened_key_is_a_path_and_the_name_of_a_file_or_class_is_none() {
    check(&[
        r#"{"credentials.key":"«S»","a.password[hint]":"«S»","token.0.id":‹1›,"tokens.used":1,"token.valid":true}"#,
        r#"credentials.key=«S» password_length=8 got {"secret.data":"«S»", "secret.more": "«S»"}"#,
        "INFO com.shop.password.ResetService : sent mail; at token.go:42; dial token.example.com:443",
        r#"cannot parse "secret.yaml": line 3"#,
        r#"["token.json","users.json"]"#,
    ]);
    let rule = presets().except(&["token.kind", "*page_token"], &[]).unwrap();
    check_with(&rule, "token.kind=a token.id=«S» page_token.id=a page_token.pwd.old=«S»");
}

#[test]
fn an_item_of_a_list_is_the_key_of_the_next() {
    check(&[
        r#"{"args":["--password","«S»","db","-token",‹12›,"--pwd"],"a":["b"]}"#,
        r#"[["email","a"],["password","«S»"]]"#,
        "args=['mysql', '--password', '«a S»', 'db'] [mysql, --password, «S», db]",
        r#"run ["--password" "«S»"] -password «S» msg="[\"--token\",\"«S»\"]""#,
        "args: [\n  \"--password\",\n  \"«S»\",\n]",
        "[(b'host', b'a'), (b'set-cookie', b'«sid=S»')] [ 'Host', 'a', 'X-Api-Key', '«S»' ]",
        r#"got {"type":"password","user":"kim"}"#,
    ]);
}

#[test]
fn a_value_is_masked_to_its_end() {
    check(&[
        "Config {\n    password: «Some(\n        \"S)\",\n    ),»\n    user: \"kim\",\n}",
        "Config {\n    token: «Key {\n        bytes: [\n 1,\n ],\n    },»\n    user: 1,\n}",
        "db:\n  password:\n    «S»\n  token: «|\n    S\n\n    S»\n  secret:\n  user: kim",
        "got {\"password\":\n\"«S»\"} [\"token\"]=>\nstring(3) \"«a S»\"",
        r#"password=«Some("a S")» pwd=«Key('a) S')», pwd=«a(b)S» pwd=«{bcrypt}$2a$S» user=kim"#,
        r#"password=u'«a S»' pwd=rb"«a S»" pwd=`«a S»` pwd="""«a"S»""" pwd='«a''S»' user=kim"#,
        r#"password := "«S»"; token == "«S»""#,
        r#"http.Header{"Authorization":‹[]string{"Token S"}›} "{""password"":""«S»""}""#,
        r#"sent Authorization: «Digest username="a b", nc=1, response="S"» to shop"#,
        r#"sent Authorization: "«Digest username="a", response="S"»" to shop"#,
        "sent Authorization: «AWS4-HMAC-SHA256 Credential=a/b, Signature=S» and Authorization: «SSWS S» to shop",
    ]);
}

#[test]
fn a_name_is_the_key_of_the_value_beside_it() {
    check(&[
        r#"[{"name":"DB_PASSWORD","value":"«S»"},{"name":"HOST","value":"db"},{"Value":‹1›,"Key":"token"}]"#,
        r#"{"key":"password","type":"a","value":‹{"stringValue":"S"}›}"#,
        "env [{'name': 'DB_PASSWORD', 'value': '«S»'}, {'name': 'HOST', 'value': 'db'}]",
        "- name: DB_PASSWORD\n  value: «S»\n- name: HOST\n  value: db",
        "Content-Disposition: form-data; name=\"password\"\r\n\r\n«a S»\r\n--end",
    ]);
}

#[test]
fn an_xml_element_is_a_field() {
    check(&[
        r#"<user>kim</user><password>«a S»</password><w:Token Type="a">«<![CDATA[</S]]>»</w:Token><pwd/>a"#,
        r#"<add key="password" value="«S»"/><password>«cut of»"#,
    ]);
}

#[test]
fn passwords_are_found_in_sql_and_commands() {
    check(&[
        "CREATE USER a WITH PASSWORD '«a''S»'; ALTER USER 'a' IDENTIFIED BY '«S»'",
        "mysql -u root -p«S» db; curl -s -u admin:«S» https://a --requirepass «S»",
        "jdbc:oracle:thin:scott/«S»@db https://«0123456789abcdef»@git/a /«bot123456:0123456789abcdef0123456789abcdef»/",
        r#"{"pass":"«S»","userPw":"«S»","dbPass":"«S»","credentials":"«S»","SECRET_KEY_BASE":"«S»"}"#,
    ]);
}

#[test]
fn html_entities_are_decoded() {
    check(&[
        "{&quot;password&quot;:&quot;«a&amp;%20S»&quot;} &lt;pwd&gt;«S»&lt;/pwd&gt; a&b &#39;token&#39;: &#39;«a S»&#39;",
    ]);
}

#[test]
fn redis_commands_and_magnetic_stripes_are_masked() {
    check(&[
        "AUTH «S»",
        "AUTH «kim S»",
        r#"1.5 [0 db:1] "auth" «"a S"»"#,
        "AUTH failed for kim",
        "%B«4111111111111111»^KIM/A^",
    ]);
}

#[test]
fn a_field_may_have_the_name_that_a_search_gives_it() {
    let rule = MaskRule::new(&[], &["body.address", "body.user.name"], &[]).unwrap();
    check_with(&rule, r#"{"address":"«S»","user":{"name":"«S»"},"body":{"address":"«S»"},"name":"a"}"#);
    assert!(MaskRule::new(&[], &["body.*"], &[]).is_err());
}

#[test]
fn many_matches_in_a_long_text_mask_its_rest() {
    // The first branch reads to the end for each match of the second.
    let rule = MaskRule::new(&[], &[], &["a[^!]*!|a"]).unwrap();
    let text = |matches: usize| "a ".repeat(matches) + &"z".repeat(20_000);
    assert!(mask_text(&[&rule], &text(100)).ends_with('z'));
    assert!(!mask_text(&[&rule], &text(1_000)).contains('z'));
    // All levels of escapes share one allowance.
    assert!(!mask_text(&[&rule], &(text(100) + "%252525")).contains('z'));
    let list = json!([vec!["a"; 1_000], vec!["z"; 5_000]]).to_string();
    let masked = mask_text(&[&rule], &list);
    assert!(!masked.contains('z') && serde_json::from_str::<Value>(&masked).is_ok());
    assert!(!mask_text(&[&presets()], &("<pwd> ".repeat(1_000) + &text(0))).contains('z'));
}

#[test]
fn a_json_web_token_is_searched_apart_from_other_tokens() {
    check(&["«xapp-0123456789-eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.c2ln»"]);
}

#[test]
fn ordinary_text_stays() {
    check(&[
        "passwd[812]: changed; usage: login <password> <host>",
        "at shop.PasswordService.check(PasswordService.java:42)",
        "input_tokens=12 password_length=8 bypass=true --- PASS: TestLogin",
        "Bearer token is missing; use basic authentication or Bearer authentication",
        "auth::Token::new failed at http://[::1]:80/a@b and http://db:8080/users/kim@shop.kr",
        r#"{"password":null,"token":"","path":"C:\\Users\\new"}"#,
        "task-0123456789abcdef01234567 is 100% done",
    ]);
}

#[test]
fn what_cannot_be_a_secret_stays() {
    check(&[
        "failed to refresh token: context deadline exceeded",
        "cannot verify token: issuer does not match; bad api_key: revoked",
        r#"error fetching credentials: oauth2: cannot fetch token: Post "https://a": EOF"#,
        r#"failed to get secret: secrets "shop-tls" not found, failed to read password: EOF"#,
        "POST /oauth/token: 503 Service Unavailable, GET /password: 404",
        "Access denied for user 'a'@'b' (using password: NO), (using password: YES)",
        r#"{"has_password":false,"use_token":"true"} hasSecret=true"#,
        "open /etc/passwd: permission denied; Unexpected token: <",
        "install python3-jwt:all pam_unix(passwd:chauthtok): changed",
        "kim : TTY=pts/0 ; PWD=/srv/shop ; USER=root",
        "barcode=8801051234560 바코드: 8801051234567 product 8801051234565 상품코드: 8801051234565",
    ]);
}

#[test]
fn in_doubt_a_value_is_masked() {
    check(&[
        "invalid password: «letmein» for kim",
        "wrong password: «123» for kim, sent token: «a1b2c3» to shop, using token: «opensesame»",
        "password: «context»",
        r#"sent token: "«expired»" twice, sent token: «bearer opensesame» twice, password=«invalid» for kim"#,
        "UID=kim;PWD=«/k3Jd9»;",
        "UID=kim;PWD=«//k3Jd9»;PWD=«/a/k3Jd9»;",
        "new password: «open» sesame, db password: «secrets», using token: «qwhzkdlemxpa» for login",
        "login failed for password: «hunter:» wrong, user «9001015100007» joined",
        "secret=«shop-tls» 주민등록번호 «8801051234565»",
    ]);
    check_with(&MaskRule::new(&Preset::ALL, &["is_hiv_positive"], &[]).unwrap(), r#"{"is_hiv_positive":‹true›}"#);
}

/// Since October 2020 the last digit is random, so one number in ten is also a valid Korean barcode.
#[test]
fn no_resident_number_is_taken_for_a_barcode() {
    let rule = presets();
    for start in ["8801051", "8804302", "8809175", "8802296"] {
        for serial in 100_000..100_200 {
            check_with(&rule, &format!("joined «{start}{serial}»"));
        }
    }
}

#[test]
fn the_address_of_every_chat_is_masked() {
    let id = "0123456789abcdefghijklmnop";
    let addresses = [
        "https://hooks.slack.com/services/«T01/B02/ID»",
        "https://chat.shop/hooks/«ID»",
        "https://chat.shop/hooks/«0123456789abcdefg/IDID»",
        "https://discord.com/api/webhooks/123456789012345678/«ID-ID»?wait=true",
        "https://a.logic.azure.com/workflows/7/triggers/manual/paths/invoke?sv=1.0&sig=«ID»",
        "https://a.webhook.office.com/webhookb2/«ID@ID/IncomingWebhook/ID»",
        "https://chat.googleapis.com/v1/spaces/A/messages?token=«ID%3D»",
        "https://api.telegram.org/«bot123456:IDID»/sendMessage",
        "https://kakaowork.com/bots/hook/«ID»",
        "https://webhook.worksmobile.com/message/«ID»",
        "https://wh.jandi.com/connect-api/webhook/«123/ID»",
        "https://hook.dooray.com/services/«1/2/ID»",
        "https://hook.swit.io/chat/«1/ID»",
        "POST /hooks/github /api/webhooks/7/deliveries",
    ];
    for address in &addresses {
        check(&[&address.replace("ID", id)]);
    }
}

#[test]
fn an_exception_leaves_a_field_or_a_value_to_other_rules() {
    let rule = presets().except(&["*page_token", "shipment"], &["test-[a-z]+", "4242424242424242"]).unwrap();
    check_with(
        &rule,
        r#"{"nextPageToken":"a1","token":"«a1»","password":"test-key","shipment":4111111111111111,"page_token":{"pwd":"«a1»"}}"#,
    );
    check_with(
        &rule,
        "page_token=a1 token=«test-key1» shipment=4111111111111111 card=«4111111111111111» 4242424242424242",
    );
    let strict = MaskRule::new(&[], &["password"], &[]).unwrap();
    assert_eq!(mask_text(&[&rule, &strict], "password=test-key"), "password=[masked]");
}

#[test]
fn json_stays_json() {
    check(&[
        r#"{"password":‹1234›,"a":{"Token" : ‹[1,{"b":"]"}]›},"secret":‹1.5›,"n":1}"#,
        r#"{"pass\u0077ord":"«a\"b\\»","card":‹4111111111111111›,"list":[‹5555555555554444›,1]}"#,
        r#"{"msg":"token=«abc»","next":"a\n«4111 1111 1111 1111»\n","url":"db:\/\/kim:«x\u00e9»@db"}"#,
        r#"{"msg":"\uc8fc\ubbfc«900101-1234567»\ud83d\ude00","«4111111111111111»":1}"#,
        "{\"token\":‹1›}\n{\"token\":‹2›}\n",
        "[«4111 1111 1111 1111»]",
    ]);
    let nested = |pin: Value| (0..4).fold(json!({ "password": pin }), |inner, _| json!({ "log": inner.to_string() }));
    assert_eq!(mask_text(&[&presets()], &nested(json!(1234)).to_string()), nested(json!(MARKER)).to_string());
}

#[test]
fn tokens_are_found_without_a_key() {
    check(&[
        "got bearer «mF_9.B5f-4.1JqM». Basic «a2ltOmh1bnRlcjI=» too, and Bearer «opensesame»",
        "jwt «eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.c2ln-_x» expired",
        concat!(
            "«AKIA",
            "IOSFODNN7EXAMPLE» «ghp",
            "_0123456789abcdefghij0123456789abcdef» «sk",
            "-proj-0123456789abcdefghij»"
        ),
        concat!("a «-----BEGIN RSA PRIVATE", " KEY-----\nMIIE\n-----END RSA PRIVATE KEY-----» b"),
        concat!("a «-----BEGIN PRIVATE", " KEY-----\nMIIE cut»"),
        "postgres://kim:«p@ss»@db/shop redis://:«a/b»@cache kim:«x1»@tcp(db:3306)/shop",
    ]);
}

#[test]
fn card_numbers_are_told_from_other_numbers() {
    check(&[
        "«4111111111111111», «4111-1111-1111-1111», «3782 822463 10005», «2223003122003222», «4222222222222»",
        "«4111 1111 1111 1111» 12 28; 카드«5555555555554444»로; 2026 «6011 1111 1111 1117»",
        "4111111111111112 1798232400000006 1798232400000000001 0.4111111111111111 4111111111111111.5",
        "ab4111111111111111cd ORD-4111111111111111 order_id=4111111111111111 주문번호 4111111111111111",
        r#"{"span_id":"4111111111111111","orderNo":4111111111111111}"#,
        "00-0af7651916cd43dd8448eb211c80319c-4111111111111111-01",
    ]);
}

#[test]
fn resident_numbers_need_a_date_of_birth_and_no_check_digit() {
    check(&[
        "주민번호«900101-1234567»입니다, «201005-3999999», «850315-5123456», «000229 4123456», «9001012234567»",
        "901301-1234567 900230-1234567 000229-1234567 900101-9234567 900101-12345678 1900101-1234567",
        "at 1801013234567, but 주민등록번호 «1801013234567»",
    ]);
}

#[test]
fn an_operator_names_fields_and_patterns() {
    let patterns = [r"[\w.]+@[\w.]+", r#""pin":\s*\d+"#, r"code (?<secret>\d+)", r"key-\S+"];
    let rule = MaskRule::new(&[], &["user.name", "*phone*", "home_town"], &patterns).unwrap();
    let texts = [
        r#"{"user":{"name":"«kim»","id":1},"name":"shop","MobilePhoneNo":‹10›,"a.homeTown":"«Busan»"}"#,
        r#"{"pin": ‹12›,"msg":"to «kim@shop.kr», code «12»","a":"«key-1»","b":2}"#,
        "username=kim user.name=«kim» «kim@shop.kr»",
    ];
    for text in &texts {
        check_with(&rule, text);
    }
}

#[test]
fn a_bad_rule_says_what_is_wrong() {
    let error = |fields: &[&str], patterns: &[&str]| MaskRule::new(&[], fields, patterns).unwrap_err().to_string();
    assert_eq!(error(&["*"], &[]), "\"*\" would match every key, or none");
    assert_eq!(error(&[], &["a("]), "\"a(\" is not a valid regular expression: unclosed group");
    assert_eq!(error(&[], &["a*"]), "\"a*\" matches the empty string");
    assert_eq!(error(&[], &[r"\w{1000}"]), MaskRuleError::TooLarge.to_string());
}

#[test]
fn what_cannot_be_searched_is_masked_whole() {
    let rule = presets();
    assert_eq!(mask_text(&[&rule], &"a".repeat(MASK_TEXT_BYTES_MAX + 1)), MARKER);
    let deep = (0..=MASK_LEVELS_MAX + 1)
        .fold("password=x1".to_owned(), |text, _| text.replace('%', "%25").replace('=', "%3D"));
    assert_eq!(mask_text(&[&rule], &deep), MARKER);
    let many = MaskRule::new(&[], &[], &["a"]).unwrap();
    assert!(!mask_text(&[&many], &"a ".repeat(10_000)).contains("a "));
}

fn any_json() -> impl Strategy<Value = Value> {
    let piece = prop::sample::select(vec![
        "password",
        "=",
        ":",
        "\"",
        "\\",
        "%22",
        " ",
        "\n",
        "4111111111111111",
        "Bearer x9",
        "{",
        "[",
        "]",
        "한",
        "n",
        "1",
    ]);
    let text = prop::collection::vec(piece, 0..6).prop_map(|pieces| pieces.concat());
    let leaf =
        prop_oneof![text.clone().prop_map(Value::from), Just(json!(4_111_111_111_111_111_u64)), Just(json!(1.5))];
    leaf.prop_recursive(5, 24, 4, move |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::vec((text.clone(), inner.clone()), 0..4).prop_map(Value::from_iter),
            inner.prop_map(|value| value.to_string().into()),
        ]
    })
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(256))]

    #[test]
    fn any_json_line_stays_json_and_loses_its_secret(value in any_json()) {
        static RULE: std::sync::LazyLock<MaskRule> =
            std::sync::LazyLock::new(|| MaskRule::new(&Preset::ALL, &[], &[r#"n[\\":]\S+"#]).unwrap());
        let line = json!({ "a": value, "z": { "password": "hunter2" } }).to_string();
        let masked = mask_text(&[&RULE], &line);
        prop_assert!(serde_json::from_str::<Value>(&masked).is_ok(), "{line} became {masked}");
        prop_assert!(!masked.contains("hunter2"));
    }
}

#[test]
fn names_and_ids_that_resemble_secrets_are_left_alone() {
    check(&[
        "sk-payment-gateway-service and shop-sk-backend-7d9f8b6c5-x2x4z",
        "«sk-proj-Ab3dEf6hIj9kLm2nOp5q» «sk-0123456789abcdef0123456789abcdef» «sk-lf-1b2c3d4e-0a1b-4c2d-8e3f-123456abcdef»",
        "id 7e7fc595-c059-4311-8855-48575ad8bd2d card «4111-1111-1111-1111»",
        "https://a.example:443?u=kim@a.example https://kim:«12?ab»@a.example",
    ]);
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn hostile_texts_take_linear_time() {
        let rule = presets();
        // Quadratic work on any of these would take minutes.
        for piece in [
            "a",
            " ",
            "-",
            "--a",
            "=",
            "a=",
            "pwd=,",
            "pwd=a&b",
            "pwd=[",
            "[",
            "4111 ",
            "://a:b",
            "\u{1b}[1",
            "eyJaaaaa",
            "\" :",
            "<pwd>",
            "<pwd> </",
            "<a ",
            "'pwd',",
            "'pwd',[",
            "pwd=a(",
            "pwd:\n",
            "pwd:\r",
            "pwd=''",
            "name=",
            "a[0]",
            "-pwd,",
            "pwd=token a=",
            "pwd:[]",
            "&",
            "&lt;",
            "pwd =",
            "pwd=\\\"",
            "pwd=--  ",
            "curl ",
            "mysql ",
        ] {
            let text = piece.repeat(200_000 / piece.len()) + "=";
            assert!(!mask_text(&[&rule], &text).is_empty());
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn hostile_texts_take_linear_time_by_default_and_with_a_dotted_field() {
        let dotted = MaskRule::new(&[], &["user.email"], &[]).unwrap().except(&["user.email.kind"], &[]).unwrap();
        let pieces = "pwd=( pwd=$1 pwd:\n a:\n a={ <pwd> <a> 'cookie',[ name=pwd,value=( ://a:b ://a:b@ a:b@tcp( a_ \
            user.email={kind= .eyJaaaaaaaaaaaaeyJ";
        for piece in pieces.split(' ') {
            let text = piece.repeat(200_000 / piece.len()) + "=";
            assert!(!mask_text(&[&credentials::DEFAULT], &text).is_empty() && !mask_text(&[&dotted], &text).is_empty());
        }
    }
}

#[test]
fn a_dotted_field_is_found_in_any_printed_object() {
    let rule = MaskRule::new(&[], &["user.email"], &[]).unwrap();
    for text in [
        r#"got {"user": {"id": 7, "tags": {"a": "}"}, "email": "«S»"}, "email": "kept"}"#,
        r#"got {"user": [{"email": "«S»"}, {"email": "«S»"}], "shop": {"email": "kept"}}"#,
        r#"body="{\"user\": {\"email\": \"«S»\"}}" email=kept"#,
        "got { user: { email: '«S»' }, email: 'kept' }",
        "Order(user=User(id=7, email=«S»), email=kept)",
        r#"cut off: {"user": {"email": "«S»"#,
        "<order><user><id>7</id><email>«S»</email></user><email>kept</email></order>",
        "order:\n  user:\n    tags:\n      a: b\n    email: «S»\n  email: kept",
        "user:\n- id: 7\n  email: «S»\nshop:\n- user:\n    id: 7\n  email: kept",
    ] {
        check_with(&rule, text);
    }
    check_with(&rule, &format!("got {}user: {{email: '«S»'}}, email: 'kept'{}", "a: {".repeat(40), "}".repeat(40)));
    for depth in 14..40 {
        check_with(&rule, &format!("{}<user><email>«S»</email></user><email>kept</email>", "<a>".repeat(depth)));
    }
}

#[test]
fn the_child_of_a_named_field_is_found_after_an_underscore_and_in_free_text() {
    let rule = MaskRule::new(&[], &["secret", "user"], &[]).unwrap();
    check_with(&rule, r#"{"secret_data":"«S»","a.secret_data":‹1›,"secretary":"kim","user_agent":"curl"}"#);
    check_with(
        &rule,
        "got secret_data=«S» secret.data: «S» and secret_data: «S» in secret.yaml: line 3, secret.Reader: a",
    );
}

#[test]
fn an_exception_holds_within_a_masked_map() {
    let rule = presets().except(&["token.type", "token.meta.scope"], &[]).unwrap();
    check_with(&rule, r#"{"token":{"type":"a1","id":"«S»","list":‹[1]›,"meta":{"scope":"b1","by":‹7›}},"id":"c1"}"#);
    check_with(&rule, r#"{"token":‹{"id":"S"}›,"password":{"type":"«S»"}}"#);
    check_with(&rule, "got {'token': {'type': 'a1', 'id': '«S»'}, 'id': 'c1'}");
}

#[test]
fn a_password_of_sql_needs_no_single_quotes() {
    check(&[
        "CREATE USER kim IDENTIFIED BY «open#1» DEFAULT TABLESPACE shop",
        r#"alter user kim identified by "«open 1»";"#,
        "ALTER ROLE kim PASSWORD $$«open 1»$$ VALID UNTIL 'infinity'",
        "the user is identified by name",
    ]);
}

#[test]
fn a_value_without_quotes_ends_before_the_next_member() {
    check(&["got {'token': «7»,'password': '«S»','user': 'kim'}", "got {a: {token: «{b: 7}»},password: «S»}"]);
}
