use super::*;

fn text(text: &str) -> Cell {
    Cell::Value(Value::Str(text.into()))
}

fn split_cells(of: &[Cell]) -> String {
    cells(of, Csv::Escaped)
}

#[test]
fn no_spreadsheet_runs_what_a_log_record_says() {
    let texts = ["=HYPERLINK(\"http://a\")", "@SUM(1)", "+1+1", "-1-1", "-", "\t=1", "＝1"];
    for text_ in texts {
        let quoted = text_.replace('"', "\"\"");
        let written = split_cells(&[text("x"), text(text_)]);
        assert!(written.contains(&format!("'{quoted}")), "{written}");
        assert!(!cells(&[text("x"), text(text_)], Csv::Raw).contains('\''), "{text_}");
    }
    assert_eq!(split_cells(&[text("-5"), text("+1.5"), text("-1e-7"), text("a=b")]), "-5,+1.5,-1e-7,a=b\r\n");
    assert_eq!(split_cells(&[Cell::Value(Value::Int(-5)), Cell::Value(Value::Double(-0.5))]), "-5,-0.5\r\n");
}

#[test]
fn fields_stand_in_quotes_where_they_need_them() {
    assert_eq!(split_cells(&[text("a"), text("b c")]), "a,b c\r\n");
    assert_eq!(
        split_cells(&[text("a,b"), text("say \"hi\""), text("two\nlines"), text("x\r")]),
        "\"a,b\",\"say \"\"hi\"\"\",\"two\nlines\",\"x\r\"\r\n"
    );
    assert_eq!(split_cells(&[Cell::Missing, text(""), Cell::Time(Timestamp(0))]), ",,1970-01-01T00:00:00Z\r\n");
    assert_eq!(split_cells(&[Cell::Value(Value::Array(vec![Value::Int(1), Value::Double(2.0)]))]), "\"[1,2.0]\"\r\n");
}

#[test]
fn no_record_looks_like_the_line_that_says_what_is_missing() {
    assert_eq!(split_cells(&[text("# cut short: memory")]), "\"# cut short: memory\"\r\n");
    assert_eq!(split_cells(&[text("x"), text("# y")]), "x,# y\r\n");
}

#[test]
fn columns_have_the_names_of_the_fields() {
    let columns = [Field::Time, Field::Attribute("my \"key\"".into()), Field::Level];
    assert_eq!(header(model::Signal::Logs, Some(&columns), Csv::Escaped), "time,\"my \"\"key\"\"\",level\r\n");
    assert!(header(model::Signal::Logs, None, Csv::Escaped).starts_with("time,sequence,level,service,body,"));
}

#[test]
fn a_spreadsheet_gets_a_byte_order_mark_wall_times_and_seconds() {
    let form = Csv::Spreadsheet(Zone::parse("Asia/Seoul").unwrap());
    assert_eq!(header(Signal::Spans, Some(&[Field::Time, Field::Level]), form), "\u{feff}time,level\r\n");
    let time = Cell::Time(Timestamp::parse_rfc3339("2027-01-04T15:00:00Z").unwrap());
    let row = [time, Cell::Duration(60_000_000_000), Cell::Duration(75_000_000), text("=1")];
    assert_eq!(cells(&row, form), "2027-01-05 00:00:00,60,0.075,'=1\r\n");
    assert_eq!(cells(&[Cell::Value(Value::Int(1_234_567_890_123_456_789))], form), "'1234567890123456789\r\n");
}
