use super::*;

#[test]
fn wide_characters_are_aligned() {
    let table = Table::new([["결제", "7"], ["cart", "120"]]).header(["name", "n"]).align_right([1]).indent(2);
    assert_eq!(table.to_string(), "  name    n\n  결제    7\n  cart  120\n");
}

#[test]
fn a_very_long_cell_starts_in_its_column_and_does_not_widen_it() {
    let long = "x".repeat(70_000);
    let table = Table::new([["a", &long, "1"], ["bbb", "y", "2"]]);
    assert!(table.to_string() == format!("a    {long}  1\nbbb  y  2\n"));
}

#[test]
fn columns_stay_readable_in_a_narrow_terminal() {
    let table = Table::new([["one two three four", "12345", "five six seven"]]).fit(Some(12));
    assert_eq!(table.to_string(), "one two…  12345  five si…\n");
}
