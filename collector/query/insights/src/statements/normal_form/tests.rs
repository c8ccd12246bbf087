use super::*;
use proptest::prelude::*;
use testkit::faulty_disk::Chance;

#[track_caller]
fn check(statement: &str, want: &str) {
    assert_eq!(normal_form(statement, Dialect::Standard).text, want);
}

#[track_caller]
fn check_other(statement: &str, want: &str) {
    assert_eq!(normal_form(statement, Dialect::Other).text, want);
}

#[test]
fn literals_and_the_placeholders_of_all_drivers_become_one_mark() {
    for value in [
        "7", "-1.5e-3", "0x1f", "'it''s'", r"'a\'b'", "N'x'", "$$a'b$$", "$1", "?", "%s", "%(id)s", ":id", "@p1",
        "TRUE",
    ] {
        check(
            &format!("SELECT t1.a FROM t1 WHERE b = {value} AND c::int > d - 2"),
            "SELECT t1.a FROM t1 WHERE b = ? AND c::int > d - ?",
        );
    }
    check(r"SELECT a LIKE 'x' ESCAPE '\' AND b IS NULL", "SELECT a LIKE ? ESCAPE ? AND b IS NULL");
    check(r#"SELECT "col 1", `t2` FROM a WHERE b = 'was cu"#, r#"SELECT "col 1", `t2` FROM a WHERE b = ?"#);
}

#[test]
fn lists_of_any_length_are_equal() {
    check("SELECT count(*), now() FROM a WHERE id IN (1, 2,3)", "SELECT count(*), now() FROM a WHERE id IN (?)");
    check(
        "INSERT INTO a (b, c) VALUES (1, 'x'), (2, NULL) RETURNING id",
        "INSERT INTO a (b, c) VALUES (?) RETURNING id",
    );
}

#[test]
fn a_long_list_has_one_form_wherever_it_is_cut() {
    let statement = format!("INSERT INTO a VALUES {}", ["(1, 'x y', NULL)"; 9].join(", "));
    for end in 50..100 {
        let form = normal_form_of_start(&statement[..end], Dialect::Other);
        assert_eq!(form.text, "INSERT INTO a VALUES (?) …", "{end}");
        assert!(!patterns(&form)[0].ends_with('$'));
    }
}

#[test]
fn comments_spaces_and_names_of_savepoints_do_not_count() {
    check("/* app */ SELECT\n\t1 -- why\n/*traceparent='00-1'*/;", "SELECT ?");
    check(r#"RELEASE SAVEPOINT "s1402_x7""#, "RELEASE SAVEPOINT ?");
}

#[test]
fn a_document_keeps_its_keys() {
    check(
        r#"{"find": "books", "filter": {"year": {"$in": [1999, 2004]}}}"#,
        r#"{"find": ?, "filter": {"year": {"$in": [?]}}}"#,
    );
}

#[test]
fn a_statement_is_whole_if_only_one_dialect_can_read_it() {
    check_other(r"SET a = 'C:\' WHERE b = 'x' AND c = 'O\'Brien'", "SET a = ? WHERE b = ? AND c = ?");
    check_other(r"SELECT a LIKE ? ESCAPE '\' AND b = 5", "SELECT a LIKE ? ESCAPE ? AND b = ?");
    check_other(r#"SELECT "a"."b", "x" FROM "a" WHERE c = "y" # why"#, r#"SELECT "a"."b", ? FROM "a" WHERE c = ?"#);
    check_other("SELECT a WHERE b = a50e8400-e29b-41d4-a716-446655440000", "SELECT a WHERE b = ?");
    check(r"SET b = q'[it's]' WHERE c #> E'\\' = 1_000", "SET b = ? WHERE c #> ? = ?");
    check(r"SET a = 'C:\' WHERE b = 5", "SET a = ? WHERE b = ?");
}

#[test]
fn a_statement_ends_where_dialects_disagree() {
    check_other(r"SET a = 'C:\' WHERE b = 5", "SET a = …");
    check(r"INSERT INTO a VALUES ('C:\', ' x')", "INSERT INTO a VALUES (?) …");
    check_other(r"SET a = 'x\'OR y'AN", "SET a = …");
    check("SELECT [it's] FROM a WHERE b = ' x'", "SELECT …");
}

/// A way to write a value, or something that stands between values.
type Form = fn(&str) -> String;

fn doubled(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

fn escaped(text: &str) -> String {
    format!("'{}'", text.replace('\\', r"\\").replace('\'', r"\'"))
}

fn block_comment(text: &str) -> String {
    format!("/* {} */ NULL", text.replace('*', ""))
}

fn line_comment(start: &str, text: &str) -> String {
    format!("{start}{}\nNULL", text.replace('\n', ""))
}

/// Databases and their modes, each with the forms that it accepts.
const DIALECTS: &[(&str, &[Form])] = &[
    (
        "postgresql",
        &[
            doubled,
            block_comment,
            |text| format!("E{}", escaped(text)),
            |text| format!("e{}", doubled(&text.replace('\\', r"\\"))),
            |text| format!("$${}$$", text.replace('$', "")),
            |text| format!("$tag${text}$tag$"),
            |text| format!("ARRAY[{}]", doubled(text)),
            |text| format!("a #> {}", doubled(text)),
            |text| format!("/* a /* b */ {} */ NULL", text.replace('*', "")),
            |text| line_comment("--", text),
        ],
    ),
    (
        "mysql",
        &[
            escaped,
            block_comment,
            |text| doubled(&text.replace('\\', r"\\")),
            |text| format!("_utf8mb4{}", escaped(text)),
            |text| format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\"")),
            |text| format!("TRIM(a FROM \"{}\")", text.replace('\\', r"\\").replace('"', "\"\"")),
            |text| format!("/*!50000 {} */", escaped(text)),
            |text| format!("5--{}", escaped(text)),
            |text| line_comment("#", text),
            |text| line_comment("-- ", text),
        ],
    ),
    // With NO_BACKSLASH_ESCAPES, MySQL reads these too.
    ("sqlite", &[doubled, block_comment, |text| format!("\"{}\"", text.replace('"', "\"\""))]),
    (
        "oracle",
        &[
            doubled,
            block_comment,
            |text| format!("q'[{}]'", text.replace(']', "")),
            |text| format!("NQ'!{text}!'"),
            |text| format!("n{}", doubled(text)),
        ],
    ),
    ("mssql", &[doubled, |text| format!("N{}", doubled(text)), |text| format!("[it's] + {}", doubled(text))]),
    ("gcp.spanner", &[escaped, |text| format!("'''{}'''", text.replace('\\', r"\\").replace("''", "' "))]),
];

#[test]
fn no_part_of_a_literal_is_left_in_any_dialect_wherever_the_statement_is_cut() {
    // Only literals and comments have a Z.
    const PIECES: [&str; 20] = [
        "Z", "Z", "Z", " Z", "Z ", "\\", "\\", "'", "'", "\"", "`", "$", "]", "\n", "-- ", "/*", "*/", "#", ", ",
        "OR Z",
    ];
    const JOINTS: [&str; 5] = [", ", " AND b = ", " AND\nb=", ") OR (", " || "];
    for seed in 0..4_000 {
        let mut chance = Chance::new(seed);
        let (system, forms) = DIALECTS[chance.index(DIALECTS.len())];
        let mut statement = "SELECT a FROM t WHERE b = ".to_owned();
        for _ in 0..=chance.index(4) {
            let value: String = (0..chance.index(6)).map(|_| PIECES[chance.index(PIECES.len())]).collect();
            statement += &forms[chance.index(forms.len())](&value);
            let is_minified = statement.ends_with('\'') && chance.once_in(6);
            statement += if is_minified { "AND b=" } else { JOINTS[chance.index(JOINTS.len())] };
        }
        let start = &statement[..chance.index(statement.len())];
        for dialect in [Dialect::from_system(system), Dialect::from_system("")] {
            for form in
                [normal_form(&statement, dialect), normal_form(start, dialect), normal_form_of_start(start, dialect)]
            {
                assert!(!form.text.contains('Z'), "seed {seed}, {dialect:?}: {statement}\n{}", form.text);
            }
        }
    }
}

proptest! {
    #[test]
    fn numbers_change_no_normal_form_that_has_none(statement in r#"(SAVEPOINT |[ ,()\[\]'"`\\$%:@?{*/.=e11é-]|\)s){0,20}"#) {
        let normal = normal_form(&statement, Dialect::Other).text;
        let mut other = statement.clone();
        for number in Vec::from_iter(numbers_in(&statement)).into_iter().rev() {
            other.replace_range(number, "472");
        }
        prop_assert!(numbers_in(&normal).next().is_some() || normal_form(&other, Dialect::Other).text == normal, "{other}");
    }

    #[test]
    fn any_text_has_a_normal_form(statement in r#"(SAVEPOINT |ESCAPE |[ ,()\[\]'"`\\$%:@?{*/.=eq#!0é-]|\)s){0,30}"#) {
        for dialect in [Dialect::Standard, Dialect::Other] {
            patterns(&normal_form(&statement, dialect));
        }
    }
}

#[test]
fn a_password_without_single_quotes_is_a_value() {
    check("CREATE USER kim IDENTIFIED BY open#one QUOTA 1M", "CREATE USER kim IDENTIFIED BY ? QUOTA ?");
    check(r#"ALTER USER kim IDENTIFIED BY "open 1";"#, "ALTER USER kim IDENTIFIED BY ?");
}
