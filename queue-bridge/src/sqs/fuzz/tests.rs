use testkit::fuzz_corpus::{Effort, replay};

#[test]
fn any_request_of_sqs_is_survived_and_its_attributes_arrive_unchanged() {
    replay("sqs_request", Effort::default(), super::request);
}
