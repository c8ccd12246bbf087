use super::*;
use proptest::prelude::*;

#[track_caller]
fn check(statement: &str, want: &str) {
    assert_eq!(normal_form(statement), want);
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
        assert_eq!(normal_form_of_start(&statement[..end]), "INSERT INTO a VALUES (?) …", "{end}");
    }
    assert!(!pattern("INSERT INTO a VALUES (?) …").ends_with('$'));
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

proptest! {
    #[test]
    fn numbers_change_no_normal_form_that_has_none(statement in r#"(SAVEPOINT |[ ,()\[\]'"`\\$%:@?{*/.=e11é-]|\)s){0,20}"#) {
        let (normal, mut other) = (normal_form(&statement), statement.clone());
        Vec::from_iter(numbers_in(&statement)).into_iter().rev().for_each(|number| other.replace_range(number, "472"));
        prop_assert!(numbers_in(&normal).next().is_some() || normal_form(&other) == normal, "{other}");
    }

    #[test]
    fn any_text_has_a_normal_form(statement in r#"(SAVEPOINT |[ ,()\[\]'"`\\$%:@?{*/.=e0é-]|\)s){0,30}"#) {
        pattern(&normal_form(&statement));
    }
}
