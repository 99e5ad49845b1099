/* What Microsoft's msvcrt.lib adds to any Rust program or library: mainly the directory of thread-local storage (TLS). */

typedef void (*callback)(void);

/* The linker sorts sections by the text after `$`, so each pair encloses what the program contributes. */
#define IN_SECTION(name) __attribute__((section(name), used))
IN_SECTION(".tls") char tls_start;
IN_SECTION(".tls$ZZZ") char tls_end;
IN_SECTION(".CRT$XLA") const callback before_tls_callbacks = 0;
IN_SECTION(".CRT$XLZ") const callback after_tls_callbacks = 0;

unsigned _tls_index;
const struct {
    const void *start, *end, *index, *callbacks;
    int zero_fill, flags;
} _tls_used = {&tls_start, &tls_end, &_tls_index, &before_tls_callbacks + 1, 0, 0};

/* Floating-point code and panics refer to these, and never read them. */
int _fltused;
void *type_info_table[2];

int _DllMainCRTStartup(void) { return 1; }
