//! A small shared library that takes the place of the kernel's vDSO. It has `clock_gettime` and `gettimeofday`. Runtimes make system
//! calls for all other functions of a vDSO.

use syscalls::Sysno;

use crate::clock::{NANOS_PER_SECOND, READING_NANOS, WALL_CLOCKS};

/// The places of its parts. The header of the file comes first.
const SEGMENTS_AT: usize = 0x40;
const DYNAMIC_AT: usize = 0xB0;
const HASH_AT: usize = 0x150;
const SYMBOLS_AT: usize = 0x168;
const VERSIONS_AT: usize = 0x1B0;
const DEFINITION_AT: usize = 0x1B8;
const STRINGS_AT: usize = 0x1D8;
const CODE_AT: usize = 0x220;
const TIME_OF_DAY_AT: usize = 0x280;
const SIZE: usize = 0x2B0;

const STRINGS: &[u8] = b"\0__vdso_clock_gettime\0linux-vdso.so.1\0LINUX_2.6\0__vdso_gettimeofday\0";
const FUNCTION_NAME_AT: u32 = 1;
const LIBRARY_NAME_AT: usize = 22;
const VERSION_NAME_AT: u32 = 38;
const TIME_OF_DAY_NAME_AT: u32 = 48;
/// The number of the function's version within the library, and the ELF hash of that version's name.
const VERSION: u16 = 2;
const VERSION_HASH: u32 = 0x03AE_75F6;

/// The bytes of a library whose function uses the [`Clock`](crate::clock::Clock) at this address.
pub(crate) fn library(clock: u64) -> Vec<u8> {
    let code = code(clock);
    let time_of_day = time_of_day();
    let symbols = [
        symbol(FUNCTION_NAME_AT, CODE_AT, code.len()),
        symbol(TIME_OF_DAY_NAME_AT, TIME_OF_DAY_AT, time_of_day.len()),
    ];
    let parts: [(usize, &[u8]); 10] = [
        (0, &header()),
        (
            SEGMENTS_AT,
            &[segment(libc::PT_LOAD, 0, SIZE), segment(libc::PT_DYNAMIC, DYNAMIC_AT, HASH_AT - DYNAMIC_AT)]
                .concat(),
        ),
        (DYNAMIC_AT, &dynamic()),
        // One bucket, and three symbols. The bucket has symbol 1, whose chain leads to symbol 2.
        (HASH_AT, &[1_u32, 3, 1, 0, 2, 0].map(u32::to_le_bytes).concat()),
        // Symbol 0 is always empty.
        (SYMBOLS_AT + size_of::<libc::Elf64_Sym>(), &symbols.concat()),
        (VERSIONS_AT, &[0, VERSION, VERSION].map(u16::to_le_bytes).concat()),
        (DEFINITION_AT, &version_definition()),
        (STRINGS_AT, STRINGS),
        (CODE_AT, &code),
        (TIME_OF_DAY_AT, &time_of_day),
    ];
    let mut library = vec![0; SIZE];
    for (at, part) in parts {
        library[at..][..part.len()].copy_from_slice(part);
    }
    library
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
fn dynamic() -> Vec<u8> {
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
        [DT_STRSZ, STRINGS.len()],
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

fn symbol(name_at: u32, code_at: usize, size: usize) -> Vec<u8> {
    /// A global function, which is visible and is defined in some section.
    const KIND: [u8; 4] = [0x12, 0, 1, 0];
    [&name_at.to_le_bytes()[..], &KIND, &code_at.to_le_bytes(), &size.to_le_bytes()].concat()
}

/// `clock_gettime(edi, rsi)`. It does what [`Clock::read`](crate::clock::Clock::read) does.
#[rustfmt::skip]
fn code(clock: u64) -> Vec<u8> {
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
fn time_of_day() -> Vec<u8> {
    /// The target of a call counts from the end of that instruction.
    const CALL_ENDS_AT: i32 = TIME_OF_DAY_AT as i32 + 15;
    let reading: Vec<u8> = [
        &[0x48, 0x89, 0xFE][..],                                       // mov  rsi, rdi
        &[0x31, 0xFF],                                                 // xor  edi, edi           CLOCK_REALTIME
        &[0xE8], &(CODE_AT as i32 - CALL_ENDS_AT).to_le_bytes(),       // call clock_gettime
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
