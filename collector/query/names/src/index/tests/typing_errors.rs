//! The promise of docs/reference/search-api.md: of 200 names with one letter wrong, at least 190 are among the first five.

use super::*;

const AREAS: [&str; 24] = [
    "order", "orders", "cart", "card", "payment", "refund", "user", "users", "auth", "author", "stock", "store",
    "price", "prize", "mail", "main", "search", "review", "coupon", "invoice", "shipping", "shopping", "db", "api",
];
const THINGS: [&str; 12] =
    ["item", "items", "line", "link", "rate", "date", "state", "status", "log", "job", "history", "detail"];
const ACTIONS: [&str; 10] = ["get", "set", "put", "list", "read", "load", "lock", "create", "update", "delete"];
const KOREAN_AREAS: [&str; 24] = [
    "주문",
    "주민",
    "결제",
    "결재",
    "배송",
    "배달",
    "회원",
    "회수",
    "상품",
    "상점",
    "재고",
    "광고",
    "정산",
    "정상",
    "환불",
    "환율",
    "쿠폰",
    "검색",
    "알림",
    "인증",
    "장바구니",
    "고객",
    "계정",
    "계좌",
];
const KOREAN_THINGS: [&str; 12] =
    ["내역", "내용", "목록", "항목", "상태", "상세", "정보", "정책", "이력", "기록", "금액", "수량"];
const KOREAN_ACTIONS: [&str; 10] = ["조회", "조정", "등록", "수정", "삭제", "취소", "승인", "확인", "생성", "전송"];

/// Names of one to three words, in the spellings that services, routes and metrics have. Many differ in one letter.
fn crowd(areas: &[&str], things: &[&str], actions: &[&str], separators: [&str; 4]) -> Vec<String> {
    let mut names = Vec::new();
    for area in areas {
        names.push((*area).to_owned());
        for (number, thing) in things.iter().enumerate() {
            let separator = separators[number % 4];
            names.push([*area, thing].join(separator));
            names.extend(actions.iter().map(|action| [*area, thing, action].join(separator)));
        }
    }
    names
}

/// A fixed sequence of numbers, so that the count is the same in every run.
struct Numbers(u64);

impl Numbers {
    fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % end
    }
}

/// Replaces, drops or doubles a letter, or swaps it with the next one.
fn mistyped_english(name: &str, numbers: &mut Numbers) -> String {
    let mut letters: Vec<char> = name.chars().collect();
    let at = numbers.below(letters.len());
    match numbers.below(5) {
        0 => {
            letters.remove(at);
        }
        1 => letters.insert(at, letters[at]),
        2 if at > 0 => letters.swap(at - 1, at),
        _ => letters[at] = ('a'..='z').nth(numbers.below(26)).unwrap(),
    }
    letters.into_iter().collect()
}

/// Replaces the leading consonant, the vowel or the trailing consonant of a syllable by any other.
fn mistyped_korean(name: &str, numbers: &mut Numbers) -> String {
    let mut letters: Vec<char> = name.chars().collect();
    let at = numbers.below(letters.len());
    if let Some(code) = (letters[at] as usize).checked_sub(0xac00) {
        let mut jamo = [code / 588, code / 28 % 21, code % 28];
        let index = numbers.below(3);
        jamo[index] = numbers.below([19, 21, 28][index]);
        letters[at] = ('가'..='힣').nth(jamo[0] * 588 + jamo[1] * 28 + jamo[2]).unwrap();
    }
    letters.into_iter().collect()
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn of_200_names_with_one_letter_wrong_190_are_among_the_first_five() {
        let english = crowd(&AREAS, &THINGS, &ACTIONS, ["_", "-", ".", "/"]);
        let korean = crowd(&KOREAN_AREAS, &KOREAN_THINGS, &KOREAN_ACTIONS, [" ", "", "-", " "]);
        let mut names = new_names();
        names.set_bridge_names(NameKind::Topic, "a", &english);
        names.set_bridge_names(NameKind::Namespace, "a", &korean);
        let mut numbers = Numbers(26);
        let mut missed = Vec::new();
        for (crowd, mistyped) in
            [(&english, mistyped_english as fn(&str, &mut Numbers) -> String), (&korean, mistyped_korean)]
        {
            // Short names are the hard ones, so each length gets a third of the tries.
            let by_length = [1 + 12 * 11, 11, 1];
            for number in 0..100 {
                let area = numbers.below(24) * by_length[0];
                let thing = 1 + numbers.below(12) * by_length[1];
                let name = &crowd[area + [0, thing, thing + 1 + numbers.below(10)][number % 3]];
                let typed =
                    std::iter::repeat_with(|| mistyped(name, &mut numbers)).find(|typed| typed != name).unwrap();
                let result = search(&mut names, &[], &NamesRequest { limit: 5, ..request(&typed, &NameKind::ALL) });
                if !result.names.iter().any(|found| *found.name.text == **name) {
                    missed.push(format!("{typed} for {name}"));
                }
            }
        }
        println!("{} of 200 among {} names; missed: {missed:?}", 200 - missed.len(), english.len() + korean.len());
        assert!(missed.len() <= 10, "{missed:?}");
    }
}
