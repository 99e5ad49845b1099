//! Polynomials over GF(256). Addition and subtraction are both XOR.

/// x^8 + x^4 + x^3 + x^2 + 1, for which x generates all elements but 0.
const MODULUS: u16 = 0x11d;
/// The number of those elements.
const ORDER: usize = 255;

struct Tables {
    /// The powers of x, twice, so that a sum of two logarithms needs no remainder.
    powers: [u8; 2 * ORDER],
    logarithms: [u8; ORDER + 1],
}

static TABLES: Tables = {
    let mut tables = Tables { powers: [0; 2 * ORDER], logarithms: [0; ORDER + 1] };
    let mut power: u16 = 1;
    let mut exponent = 0;
    while exponent < ORDER {
        tables.powers[exponent] = power as u8;
        tables.powers[exponent + ORDER] = power as u8;
        tables.logarithms[power as usize] = exponent as u8;
        power <<= 1;
        if power > u8::MAX as u16 {
            power ^= MODULUS;
        }
        exponent += 1;
    }
    tables
};

fn logarithm(value: u8) -> usize {
    TABLES.logarithms[usize::from(value)].into()
}

fn multiply(one: u8, other: u8) -> u8 {
    if one == 0 || other == 0 { 0 } else { TABLES.powers[logarithm(one) + logarithm(other)] }
}

fn inverse(value: u8) -> u8 {
    debug_assert_ne!(value, 0);
    TABLES.powers[ORDER - logarithm(value)]
}

/// Lagrange interpolation. Each place of the `known` values is one polynomial of the lowest degree; this evaluates them all at
/// `point`. The known points must differ.
pub(super) fn interpolate(known: &[(u8, &[u8])], point: u8) -> Vec<u8> {
    let mut result = vec![0; known.first().map_or(0, |(_, values)| values.len())];
    for &(own, values) in known {
        let others = known.iter().map(|(other, _)| *other).filter(|other| *other != own);
        let weight =
            others.fold(1, |weight, other| multiply(weight, multiply(point ^ other, inverse(own ^ other))));
        for (sum, value) in result.iter_mut().zip(values) {
            *sum ^= multiply(weight, *value);
        }
    }
    result
}
