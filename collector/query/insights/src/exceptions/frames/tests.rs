use super::*;
use proptest::prelude::*;

#[track_caller]
fn check(stack: &str, want: &str) {
    let frame = innermost(stack, &[]).unwrap();
    let kind = if frame.is_application { "" } else { " (library)" };
    assert_eq!(format!("{} {}:{}{kind}", frame.function, frame.file_name(), frame.line.unwrap_or(0)), want);
    assert!(stack.lines().nth(frame.stack_line).unwrap().contains(frame.file), "{frame:?}");
}

#[test]
fn the_frame_of_the_application_is_found_in_what_runtimes_print() {
    for (name, want) in [
        ("python", "parse_price cart.py:3"),
        ("python-chained", "checkout cart.py:8"),
        ("java", "shop.Cart.price Cart.java:4"),
        ("node", "price cart.js:3"),
        ("go", "shop/cart.(*Cart).Price cart.go:4"),
        ("go-recovered", "shop/cart.(*Cart).Price cart.go:4"),
        ("rust", " main.rs:2"),
        ("rust-backtrace", " main.rs:2"),
        ("ruby", "Integer cart.rb:2"),
    ] {
        let path = format!("{}/test_data/stack-traces/{name}.txt", env!("CARGO_MANIFEST_DIR"));
        check(&std::fs::read_to_string(path).unwrap(), want);
    }
}

#[test]
fn a_rust_panic_in_a_library_is_followed_into_its_backtrace() {
    let stack = "thread 'main' panicked at /rustc/1/library/core/src/time.rs:9:5:\noverflow\n   4: shop::wait\n      at ./src/main.rs:2:18";
    check(stack, "shop::wait main.rs:2");
}

#[test]
fn frameworks_proxies_and_suppressed_exceptions_are_passed_over() {
    let stack = "a.Wrapped\n\tat org.springframework.web.Servlet.run(Servlet.java:9) ~[spring-web.jar:6.1]\n\
                 \tSuppressed: a.Other\n\t\tat shop.File.close(File.java:3)\n\
                 Caused by: a.Cause\n\tat shop.Cart$$SpringCGLIB$$0.pay(<generated>)\n\tat app//shop.Cart.pay(Cart.java:7) ~[classes/:na]";
    check(stack, "shop.Cart.pay Cart.java:7");
    check(
        "Oops\n   at System.Int32.Parse(String s)\n   at Shop.Cart.Pay(Int32 n) in C:\\src\\Cart.cs:line 7",
        "Shop.Cart.Pay Cart.cs:7",
    );
}

#[test]
fn without_a_frame_of_the_application_the_innermost_one_counts() {
    check(
        "Error: x\n    at connect (node:net:16:1)\n    at run (/app/node_modules/pg/a.js:1:1)",
        "connect node:net:16 (library)",
    );
    assert_eq!(innermost("payment failed at 12:30\nat once", &[]), None);
}

proptest! {
    #[test]
    fn any_text_is_read_without_a_panic(stack in r#"(at |File "|", line |[ \t():\n]|\.go|:in |\) in |[0-9é]|Caused by: |\.\.\. 3 more){0,30}"#) {
        innermost(&stack, &[]);
    }
}

#[test]
fn the_frames_that_reactor_has_moved_are_read() {
    let stack = "a.Missing\n\tat java.base/java.util.Optional.get(Optional.java:3)\n\
                 \tSuppressed: reactor.core.publisher.FluxOnAssembly$OnAssemblyException: \n\
                 Original Stack Trace:\n\t\tat java.base/java.util.Optional.get(Optional.java:3)\n\t\tat shop.Cart.pay(Cart.java:7)";
    check(stack, "shop.Cart.pay Cart.java:7");
}

#[test]
fn the_main_package_of_go_belongs_to_a_named_module() {
    let stack = "main.pay()\n\t/app/main.go:4 +0x1d\nexample.com/shop/web.Recover()\n\t/app/web/recover.go:9 +0xbe";
    assert_eq!(innermost(stack, &["example.com/shop".into()]).unwrap().function, "main.pay");
}

#[test]
fn a_root_cause_without_a_message_has_that_of_its_nearest_wrapper() {
    let stack = "a.Outer: outer\nCaused by: a.Middle: middle\nCaused by: a.Root";
    assert_eq!(jvm::root_cause(stack), Some(jvm::Cause { kind: "a.Root", message: "middle" }));
    assert_eq!(jvm::root_cause(&stack.replace(": middle", ": a.Root")).unwrap().message, "outer");
    assert_eq!(jvm::root_cause("a.Outer: a.Root\nCaused by: a.Root").unwrap().message, "");
}

/// Lines of all languages, and those that change the order of frames.
const LINES: [&str; 12] = [
    "a.Failure: x",
    "\tat shop.Cart.pay(Cart.java:7)",
    "\tat shop.Web.get(Web.java:3)",
    "\tat java.lang.Thread.run(Thread.java:1)",
    "Caused by: a.Cause: y",
    "\tSuppressed: a.Close",
    "\t... 1 more",
    "Original Stack Trace:",
    "  File \"shop.py\", line 7, in pay",
    "panic({0x1})",
    "main.pay(0x1)",
    "\t/app/cart.go:7 +0x1d",
];

proptest! {
    #[test]
    fn stack_traces_that_are_read_as_printed_have_the_same_frame(lines in prop::collection::vec(prop::sample::select(&LINES), 0..7)) {
        let stack = lines.join("\n");
        prop_assert_eq!(innermost(&stack, &[]), best_frame(innermost_first(&stack), &[]));
    }
}
