//! A self-signed certificate for the APIs of one run, after RFC 5280 and RFC 8410.
//!
//! `rcgen` would bring the crate `time`. Its operators for `Instant` and `Duration` break type inference in programs that use this crate.

use std::net::IpAddr;

use anyhow::{Result, anyhow};
use data_encoding::BASE64;
use ring::rand::SystemRandom;
use ring::signature::{Ed25519KeyPair, KeyPair};

// The tags of DER.
const INTEGER: u8 = 0x02;
const BIT_STRING: u8 = 0x03;
const OCTET_STRING: u8 = 0x04;
const OBJECT_ID: u8 = 0x06;
const UTF8_STRING: u8 = 0x0c;
const UTC_TIME: u8 = 0x17;
const GENERALIZED_TIME: u8 = 0x18;
const SEQUENCE: u8 = 0x30;
const SET: u8 = 0x31;
const DNS_NAME: u8 = 0x82;
const IP_ADDRESS: u8 = 0x87;
const VERSION: u8 = 0xa0;
const EXTENSIONS: u8 = 0xa3;

// Object identifiers.
const ED25519: &[u8] = &[0x2b, 0x65, 0x70];
const COMMON_NAME: &[u8] = &[0x55, 0x04, 0x03];
const SUBJECT_ALT_NAME: &[u8] = &[0x55, 0x1d, 0x11];

/// A certificate and its new private key, both in DER.
pub(super) struct Certified {
    pub(super) certificate: Vec<u8>,
    pub(super) key: Vec<u8>,
}

/// It is valid for these names and IP addresses, and at any time, because clocks may be wrong.
pub(super) fn self_signed<'a>(hosts: impl Iterator<Item = &'a str>) -> Result<Certified> {
    let key =
        Ed25519KeyPair::generate_pkcs8(&SystemRandom::new()).map_err(|_| anyhow!("cannot draw a key"))?;
    let pair = Ed25519KeyPair::from_pkcs8(key.as_ref()).expect("`ring` reads its own keys");
    let host = |host: &str| match host.trim_matches(['[', ']']).parse() {
        Ok(IpAddr::V4(address)) => der(IP_ADDRESS, &address.octets()),
        Ok(IpAddr::V6(address)) => der(IP_ADDRESS, &address.octets()),
        Err(_) => der(DNS_NAME, host.as_bytes()),
    };
    let bits = |bytes: &[u8]| der(BIT_STRING, &[&[0], bytes].concat());
    let algorithm = sequence([der(OBJECT_ID, ED25519)]);
    let name =
        sequence([der(SET, &sequence([der(OBJECT_ID, COMMON_NAME), der(UTF8_STRING, b"seedbed run")]))]);
    let hosts = sequence([der(OBJECT_ID, SUBJECT_ALT_NAME), der(OCTET_STRING, &sequence(hosts.map(host)))]);
    let signed = sequence([
        der(VERSION, &der(INTEGER, &[2])),
        der(INTEGER, &[1]),
        algorithm.clone(),
        name.clone(),
        sequence([der(UTC_TIME, b"700101000000Z"), der(GENERALIZED_TIME, b"99991231235959Z")]),
        name,
        sequence([algorithm.clone(), bits(pair.public_key().as_ref())]),
        der(EXTENSIONS, &sequence([hosts])),
    ]);
    let signature = bits(pair.sign(&signed).as_ref());
    Ok(Certified { certificate: sequence([signed, algorithm, signature]), key: key.as_ref().into() })
}

pub(super) fn pem(label: &str, der: &[u8]) -> Vec<u8> {
    let lines: Vec<String> = der.chunks(48).map(|line| BASE64.encode(line)).collect();
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", lines.join("\n")).into_bytes()
}

fn sequence(items: impl IntoIterator<Item = Vec<u8>>) -> Vec<u8> {
    der(SEQUENCE, &items.into_iter().flatten().collect::<Vec<u8>>())
}

fn der(tag: u8, content: &[u8]) -> Vec<u8> {
    let head = match u16::try_from(content.len()).expect("64 host names fit").to_be_bytes() {
        [0, low @ ..0x80] => vec![tag, low],
        [0, low] => vec![tag, 0x81, low],
        [high, low] => vec![tag, 0x82, high, low],
    };
    [&head, content].concat()
}
