/* The entry point of a program. It has an object file of its own, because a library has no `main`. */

int main(int, char **);
void exit(int);

/* Rust asks Windows for the arguments. */
void mainCRTStartup(void) { exit(main(0, 0)); }
