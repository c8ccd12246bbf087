use super::*;

fn bytes(hex: &str) -> Vec<u8> {
    (0..hex.len()).step_by(2).map(|index| u8::from_str_radix(&hex[index..index + 2], 16).unwrap()).collect()
}

/// A value as a person reads it; members without an order are sorted.
fn shown(value: &Value) -> String {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let mut all: Vec<String> = match value {
        Value::Text(bytes) => return text(bytes),
        Value::Stream(stream) => return format!("{} entries", stream.len()),
        Value::List(list) => return list.elements().iter().map(|element| text(element)).collect::<Vec<_>>().join(" "),
        Value::Set(set) => set.keys().map(text).collect(),
        Value::Hash(hash) => hash.iter().map(|(field, value)| format!("{}={}", text(field), text(value))).collect(),
        Value::Sorted(set) => {
            return set.iter().map(|(member, score)| format!("{}@{score}", text(member))).collect::<Vec<_>>().join(" ");
        }
    };
    all.sort();
    all.join(" ")
}

/// What Redis 7.0.15 and Valkey 9.1.0 have dumped.
#[test]
fn values_of_real_servers_are_read() {
    let b70 = "b".repeat(70);
    let list = format!("a -5 300 70000 5000000000 {b70} 8000 -4000 4611686018427387904 1 \0\u{ff}");
    let v100 = "v".repeat(100);
    let z100 = "z".repeat(100);
    let packed = "abc".repeat(20) + &"x".repeat(40);
    for (kind, payload, want) in [
        ("string", "00c0f90a005e26d130d7a242ab", "-7"),
        ("string", "000c3132333435363738393031320a00911001b1d116e7ac", "123456789012"),
        ("string", "00c31040640361626361e02f020078e01c000178780a0054488e1ea9137654", packed.as_str()),
        (
            "list",
            "120102c33e408019800000000b00816102dffb02c12c02f270110104f400f2052a0120180309e04662e03c000848f1401f03d06002f42054400009400901018300c3bf04ff0a0040891f528c8f0ad9",
            &list,
        ),
        ("set", "0b0e0200000003000000d4fe010002000a00bddd0046b38de81d", "-300 1 2"),
        ("set", "0bc317200408000000032003000120034000017011c0092000200a0a00bcf21fd692eed0e2", "1 1099511627776 70000"),
        ("set", "0202016101620a00fe642125eb033d0d", "a b"),
        ("set", "140d0d0000000200816102816202ff5000ac197e562a6e5829", "a b"),
        ("hash", "1012120000000400816602817602816e020c01ff0a0001369481d35b8974", "f=v n=12"),
        ("hash", "04010166c3094064017676e057000176765000514cde15c75b5bba", &format!("f={v100}")),
        (
            "zset",
            "111d1d0000000600816202dffe0281610283312e350481630283696e6604ff0a007356ad6cc2484ad0",
            "b@-2 a@1.5 c@inf",
        ),
        (
            "zset",
            "0502c3094064017a7ae05700017a7a9a9999999999b93f0179000000000000f0ff0a001d656626fed0c362",
            &format!("y@-inf {z100}@0.1"),
        ),
    ] {
        let payload = bytes(payload);
        let value = decode(checked(&payload).expect("its checksum is right"), 7).expect(want);
        assert_eq!((value.kind(), shown(&value).as_str()), (kind, want));
        // And what is written is read again.
        let written = encode(&value);
        assert_eq!(shown(&decode(checked(&written).unwrap(), 7).unwrap()), want);
        fuzz(checked(&payload).unwrap());
        // Any one flipped bit is noticed.
        for index in 0..payload.len() {
            let mut damaged = payload.clone();
            damaged[index] ^= 0x10;
            assert_eq!(checked(&damaged), None, "byte {index}");
            damaged.truncate(payload.len() - END_BYTES);
            fuzz(&damaged);
        }
    }
}

/// From the days of Redis 2.6 to 6.2, whose small collections were ziplists.
#[test]
fn a_ziplist_is_read() {
    let mut list = vec![0; 10];
    // The length of the one before, the kind, the element.
    list.extend([0, 1, b'a', 3, 0xf4, 2, 0xfe, 0x85, 3, 0xc0, 0x2c, 0x01, 4, 0xf0, 0x70, 0x11, 0x01, 0xff]);
    list[0] = u8::try_from(list.len()).unwrap();
    let mut found = Vec::new();
    ziplist(&list, &mut |text| found.push(String::from_utf8(text.to_vec()).unwrap())).unwrap();
    assert_eq!(found, ["a", "3", "-123", "300", "70000"]);
}

#[test]
fn lies_about_lengths_are_survived() {
    for value in [
        "018100ffffffffffffff",
        "00c30180ffffffffff",
        "0bc3",
        "1201020503000000ff",
        "12ff",
        "0a0400000000",
        "04010161",
        "0100",
        "",
    ] {
        assert!(decode(&bytes(value), 7).is_none(), "{value}");
    }
}
