//! A small shared library that takes the place of the kernel's vDSO.
//!
//! It has all functions of Linux 6.1 on x86-64, under both of their names, because some runtimes assert that they exist. See `vdso(7)`.
//! It lacks the later `getrandom`, so runtimes make the system call.

use syscalls::Sysno;

use crate::clock::{NANOS_PER_SECOND, READING_NANOS, WALL_CLOCKS};

/// The places of its parts. The header of the file comes first.
const SEGMENTS_AT: usize = 0x40;
const DYNAMIC_AT: usize = 0xB0;
const HASH_AT: usize = 0x150;
const SYMBOLS_AT: usize = 0x188;
const VERSIONS_AT: usize = 0x290;
const DEFINITION_AT: usize = 0x2A8;
const STRINGS_AT: usize = 0x2C8;
const CLOCK_GETTIME_AT: usize = 0x380;
const GETTIMEOFDAY_AT: usize = 0x3E0;
const TIME_AT: usize = 0x410;
const GETCPU_AT: usize = 0x430;
const CLOCK_GETRES_AT: usize = 0x448;
const SIZE: usize = 0x450;

/// The names of the symbols follow these.
const FIRST_STRINGS: &[u8] = b"\0linux-vdso.so.1\0LINUX_2.6\0";
const LIBRARY_NAME_AT: usize = 1;
const VERSION_NAME_AT: u32 = 17;
/// A function has one symbol with this prefix, and a weak one without.
const PREFIX: &str = "__vdso_";
/// The number of the functions' version within the library, and the ELF hash of that version's name.
const VERSION: u16 = 2;
const VERSION_HASH: u32 = 0x03AE_75F6;
/// The bindings of symbols, as in `elf.h`.
const STB_GLOBAL: u8 = 1;
const STB_WEAK: u8 = 2;

struct Function {
    name: &'static str,
    at: usize,
    code: Vec<u8>,
}

/// The bytes of a library whose functions use the [`Clock`](crate::clock::Clock) at this address.
pub(crate) fn library(clock: u64) -> Vec<u8> {
    let functions = [
        Function { name: "clock_gettime", at: CLOCK_GETTIME_AT, code: clock_gettime(clock) },
        Function { name: "gettimeofday", at: GETTIMEOFDAY_AT, code: gettimeofday() },
        Function { name: "time", at: TIME_AT, code: time() },
        Function { name: "getcpu", at: GETCPU_AT, code: getcpu() },
        Function { name: "clock_getres", at: CLOCK_GETRES_AT, code: clock_getres() },
    ];
    let mut strings = FIRST_STRINGS.to_vec();
    // Symbol 0 is always empty.
    let mut symbols = vec![vec![0; size_of::<libc::Elf64_Sym>()]];
    let mut versions = vec![0];
    for function in &functions {
        let name_at = strings.len();
        strings.extend(format!("{PREFIX}{}\0", function.name).bytes());
        symbols.push(symbol(name_at, STB_GLOBAL, function));
        symbols.push(symbol(name_at + PREFIX.len(), STB_WEAK, function));
        versions.extend([VERSION; 2]);
    }
    let segments =
        [segment(libc::PT_LOAD, 0, SIZE), segment(libc::PT_DYNAMIC, DYNAMIC_AT, HASH_AT - DYNAMIC_AT)];
    let tables = [
        (0, header()),
        (SEGMENTS_AT, segments.concat()),
        (DYNAMIC_AT, dynamic(strings.len())),
        (HASH_AT, hash_table(symbols.len() as u32)),
        (SYMBOLS_AT, symbols.concat()),
        (VERSIONS_AT, versions.into_iter().flat_map(u16::to_le_bytes).collect()),
        (DEFINITION_AT, version_definition()),
        (STRINGS_AT, strings),
    ];
    let mut library = Vec::with_capacity(SIZE);
    for (at, part) in tables.into_iter().chain(functions.map(|function| (function.at, function.code))) {
        assert!(library.len() <= at, "the part before {at:#x} fits into its place");
        library.resize(at, 0);
        library.extend(part);
    }
    assert_eq!(library.len(), SIZE);
    library
}

/// It has one bucket, which leads to symbol 1. The chain of each symbol leads to the next one, and 0 ends it.
fn hash_table(symbols: u32) -> Vec<u8> {
    const BUCKETS: u32 = 1;
    const FIRST_SYMBOL: u32 = 1;
    let chains = [0].into_iter().chain(FIRST_SYMBOL + 1..symbols).chain([0]);
    [BUCKETS, symbols, FIRST_SYMBOL].into_iter().chain(chains).flat_map(u32::to_le_bytes).collect()
}

fn header() -> Vec<u8> {
    let (header_size, segment_size) =
        (size_of::<libc::Elf64_Ehdr>() as u16, size_of::<libc::Elf64_Phdr>() as u16);
    [
        // For 64 bits, little-endian, version 1.
        &b"\x7FELF\x02\x01\x01\0\0\0\0\0\0\0\0\0"[..],
        &[libc::ET_DYN, libc::EM_X86_64].map(u16::to_le_bytes).concat(),
        &libc::EV_CURRENT.to_le_bytes(),
        // It has no entry point, no sections and no flags.
        &[0, SEGMENTS_AT as u64, 0].map(u64::to_le_bytes).concat(),
        &0_u32.to_le_bytes(),
        &[header_size, segment_size, 2, 0, 0, 0].map(u16::to_le_bytes).concat(),
    ]
    .concat()
}

fn segment(kind: u32, at: usize, size: usize) -> Vec<u8> {
    let (flags, alignment) =
        if kind == libc::PT_LOAD { (libc::PF_R | libc::PF_X, 4096) } else { (libc::PF_R, 8) };
    let places = [at, at, at, size, size, alignment].map(usize::to_le_bytes).concat();
    [[kind, flags].map(u32::to_le_bytes).concat(), places].concat()
}

/// The dynamic section: pairs of a tag and a value. The tags have the names and the numbers of `elf.h`.
fn dynamic(string_bytes: usize) -> Vec<u8> {
    const DT_HASH: usize = 4;
    const DT_STRTAB: usize = 5;
    const DT_SYMTAB: usize = 6;
    const DT_STRSZ: usize = 10;
    const DT_SYMENT: usize = 11;
    const DT_SONAME: usize = 14;
    const DT_VERSYM: usize = 0x6FFF_FFF0;
    const DT_VERDEF: usize = 0x6FFF_FFFC;
    const DT_VERDEFNUM: usize = 0x6FFF_FFFD;
    let entries = [
        [DT_HASH, HASH_AT],
        [DT_STRTAB, STRINGS_AT],
        [DT_SYMTAB, SYMBOLS_AT],
        [DT_STRSZ, string_bytes],
        [DT_SYMENT, size_of::<libc::Elf64_Sym>()],
        [DT_SONAME, LIBRARY_NAME_AT],
        [DT_VERSYM, VERSIONS_AT],
        [DT_VERDEF, DEFINITION_AT],
        [DT_VERDEFNUM, 1],
    ];
    entries.as_flattened().iter().flat_map(|word| word.to_le_bytes()).collect()
}

/// The runtime of Go crashes without one. It has one name, which follows it, and no next definition.
fn version_definition() -> Vec<u8> {
    const REVISION: u16 = 1;
    const FLAGS: u16 = 0;
    const NAME_COUNT: u16 = 1;
    /// The entry of the name begins right after the definition.
    const DEFINITION_SIZE: u32 = 20;
    const NO_NEXT: u32 = 0;
    [
        [REVISION, FLAGS, VERSION, NAME_COUNT].map(u16::to_le_bytes).concat(),
        [VERSION_HASH, DEFINITION_SIZE, NO_NEXT].map(u32::to_le_bytes).concat(),
        [VERSION_NAME_AT, NO_NEXT].map(u32::to_le_bytes).concat(),
    ]
    .concat()
}

fn symbol(name_at: usize, binding: u8, function: &Function) -> Vec<u8> {
    const STT_FUNC: u8 = 2;
    const VISIBLE: u8 = 0;
    /// Any number but 0 says that the symbol is defined.
    const SECTION: u16 = 1;
    [
        &(name_at as u32).to_le_bytes()[..],
        &[binding << 4 | STT_FUNC, VISIBLE],
        &SECTION.to_le_bytes(),
        &function.at.to_le_bytes(),
        &function.code.len().to_le_bytes(),
    ]
    .concat()
}

/// `clock_gettime(edi, rsi)`. It does what [`Clock::read`](crate::clock::Clock::read) does.
#[rustfmt::skip]
fn clock_gettime(clock: u64) -> Vec<u8> {
    let fast: Vec<u8> = [
        &[0x48, 0xFF, 0x49, 0x10][..],                                 // dec  qword [rcx + 16]   the readings that are left
        &[0x48, 0x83, 0x01, READING_NANOS],                            // add  qword [rcx], READING_NANOS
        &[0x48, 0x8B, 0x01],                                           // mov  rax, [rcx]         the steady clock
        &[0xBA], &WALL_CLOCKS.to_le_bytes(),                           // mov  edx, WALL_CLOCKS
        &[0x0F, 0xA3, 0xFA],                                           // bt   edx, edi
        &[0x73, 0x04],                                                 // jnc  past the next one
        &[0x48, 0x03, 0x41, 0x08],                                     // add  rax, [rcx + 8]     the offset of the wall clock
        &[0x31, 0xD2],                                                 // xor  edx, edx
        &[0xB9], &(NANOS_PER_SECOND as u32).to_le_bytes(),             // mov  ecx, NANOS_PER_SECOND
        &[0x48, 0xF7, 0xF1],                                           // div  rcx
        &[0x48, 0x89, 0x06],                                           // mov  [rsi], rax         seconds
        &[0x48, 0x89, 0x56, 0x08],                                     // mov  [rsi + 8], rdx     nanoseconds
        &[0x31, 0xC0],                                                 // xor  eax, eax
        &[0xC3],                                                       // ret
    ].concat();
    let known_clock: Vec<u8> = [
        &[0x83, 0xFF, libc::CLOCK_TAI as u8][..],                      // cmp  edi, CLOCK_TAI
        &[0x77, fast.len() as u8],                                     // ja   slow
        &fast,
    ].concat();
    [
        &[0x48, 0xB9][..], &clock.to_le_bytes(),                       // mov  rcx, clock
        &[0x48, 0x83, 0x79, 0x10, 0x00],                               // cmp  qword [rcx + 16], 0
        &[0x7E, known_clock.len() as u8],                              // jle  slow
        &known_clock,
        &[0xB8], &(Sysno::clock_gettime.id() as u32).to_le_bytes(),    // slow: mov eax, clock_gettime
        &[0x0F, 0x05],                                                 // syscall
        &[0xC3],                                                       // ret
    ].concat()
}

/// `gettimeofday(rdi, _)`. It calls the function above, and divides the nanoseconds.
#[rustfmt::skip]
fn gettimeofday() -> Vec<u8> {
    const CALL_ENDS_AT: usize = GETTIMEOFDAY_AT + 15;
    let reading: Vec<u8> = [
        &[0x48, 0x89, 0xFE][..],                                       // mov  rsi, rdi
        &[0x31, 0xFF],                                                 // xor  edi, edi           CLOCK_REALTIME
        &call_clock_gettime(CALL_ENDS_AT),                             // call clock_gettime
        &[0x8B, 0x46, 0x08],                                           // mov  eax, [rsi + 8]
        &[0x31, 0xD2],                                                 // xor  edx, edx
        &[0xB9], &1000_u32.to_le_bytes(),                              // mov  ecx, 1000
        &[0xF7, 0xF1],                                                 // div  ecx
        &[0x89, 0x46, 0x08],                                           // mov  [rsi + 8], eax
    ].concat();
    [
        &[0x48, 0x85, 0xFF][..],                                       // test rdi, rdi
        &[0x74, reading.len() as u8],                                  // jz   end
        &reading,
        &[0x31, 0xC0],                                                 // end: xor eax, eax
        &[0xC3],                                                       // ret
    ].concat()
}

/// `time(rdi)`. It calls `clock_gettime` with a `timespec` on the stack.
#[rustfmt::skip]
fn time() -> Vec<u8> {
    const CALL_ENDS_AT: usize = TIME_AT + 15;
    [
        &[0x57][..],                                                   // push rdi
        &[0x48, 0x83, 0xEC, 0x10],                                     // sub  rsp, 16
        &[0x48, 0x89, 0xE6],                                           // mov  rsi, rsp
        &[0x31, 0xFF],                                                 // xor  edi, edi           CLOCK_REALTIME
        &call_clock_gettime(CALL_ENDS_AT),                             // call clock_gettime
        &[0x58],                                                       // pop  rax                seconds
        &[0x5A],                                                       // pop  rdx                nanoseconds
        &[0x5F],                                                       // pop  rdi
        &[0x48, 0x85, 0xFF],                                           // test rdi, rdi
        &[0x74, 0x03],                                                 // jz   past the next one
        &[0x48, 0x89, 0x07],                                           // mov  [rdi], rax
        &[0xC3],                                                       // ret
    ].concat()
}

/// `getcpu(rdi, rsi, _)`. A machine has only the core 0, in the NUMA node 0.
#[rustfmt::skip]
fn getcpu() -> Vec<u8> {
    [
        &[0x31, 0xC0][..],                                             // xor  eax, eax
        &[0x48, 0x85, 0xFF],                                           // test rdi, rdi
        &[0x74, 0x02],                                                 // jz   past the next one
        &[0x89, 0x07],                                                 // mov  [rdi], eax
        &[0x48, 0x85, 0xF6],                                           // test rsi, rsi
        &[0x74, 0x02],                                                 // jz   past the next one
        &[0x89, 0x06],                                                 // mov  [rsi], eax
        &[0xC3],                                                       // ret
    ].concat()
}

/// `clock_getres(edi, rsi)`. The filter lets the system call pass.
#[rustfmt::skip]
fn clock_getres() -> Vec<u8> {
    [
        &[0xB8][..], &(Sysno::clock_getres.id() as u32).to_le_bytes(), // mov  eax, clock_getres
        &[0x0F, 0x05],                                                 // syscall
        &[0xC3],                                                       // ret
    ].concat()
}

/// The target of a call counts from the end of that instruction.
fn call_clock_gettime(ends_at: usize) -> Vec<u8> {
    [&[0xE8][..], &(CLOCK_GETTIME_AT as i32 - ends_at as i32).to_le_bytes()].concat()
}
