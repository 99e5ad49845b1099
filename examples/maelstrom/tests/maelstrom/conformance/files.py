"""Files and folders."""

import fcntl
import mmap
import os
import shutil
import sqlite3
import stat
import struct
import tempfile
import time

from tools import MOMENT, PATIENCE, Steps, exit_code, fork, later, libc, read, tried, write

# A `struct flock` for the whole file.
LOCK = "hhqqi4x"
WRITE_LOCK = struct.pack(LOCK, fcntl.F_WRLCK, 0, 0, 0, 0)
IN_CREATE = 0x100


def opened(path: str = "file", flags: int = 0) -> int:
    return os.open(path, os.O_RDWR | os.O_CREAT | flags, 0o644)


def errors_of_open() -> Steps:
    write("file")
    yield tried(opened, "file", os.O_EXCL), tried(opened, "none/file"), tried(opened, "file/file"), tried(opened, ".")
    yield tried(opened, ""), tried(opened, "x" * 300), tried(os.open, "file", os.O_DIRECTORY), tried(read, "file/")


def modes() -> Steps:
    os.umask(0o027)
    write("file")
    os.mkdir("folder")
    yield stat.filemode(os.stat("file").st_mode), stat.filemode(os.stat("folder").st_mode & ~stat.S_ISGID)
    os.chmod("file", 0o500)
    yield stat.filemode(os.stat("file").st_mode), os.access("file", os.X_OK), os.access("none", os.F_OK)


def owner() -> Steps:
    write("file")
    yield os.stat("file").st_uid == os.geteuid(), os.chown("file", os.geteuid(), -1)


def append() -> Steps:
    file = opened(flags=os.O_APPEND)
    yield os.write(file, b"a"), os.lseek(file, 0, 0), os.write(file, b"b"), os.pwrite(file, b"c", 0), read("file")


def holes() -> Steps:
    file = opened()
    yield os.pwrite(file, b"x", 5), os.fstat(file).st_size, os.pread(file, 9, 0), os.lseek(file, 0, os.SEEK_CUR)


def truncate() -> Steps:
    write("file")
    yield os.truncate("file", 2), os.ftruncate(opened(), 4), read("file"), tried(os.truncate, "file", -1)
    yield tried(os.ftruncate, os.open("file", os.O_RDONLY), 0), tried(os.truncate, ".", 0)
    yield os.fstat(opened(flags=os.O_TRUNC)).st_size


def allocate() -> Steps:
    file = opened()
    yield os.posix_fallocate(file, 0, 5000), os.posix_fallocate(file, 0, 10), os.fstat(file).st_size


def write_to_file_for_reading() -> Steps:
    write("file")
    yield tried(os.write, os.open("file", os.O_RDONLY), b"x"), read("file")


def syncs() -> Steps:
    file = opened(flags=os.O_SYNC)
    yield os.write(file, b"x"), os.fsync(file), os.fdatasync(file), os.fsync(os.open(".", os.O_RDONLY))
    yield tried(os.fsync, os.pipe()[0]), tried(os.fsync, 999)


def rename_replaces() -> Steps:
    write("old", b"old")
    write("new", b"new")
    inode = os.stat("new").st_ino
    replaced = opened("old")
    os.rename("new", "old")
    yield read("old"), os.read(replaced, 9), os.listdir(), os.stat("old").st_ino == inode, os.fstat(replaced).st_nlink


def errors_of_rename() -> Steps:
    os.makedirs("folder/inner")
    write("file")
    for old, new in ("none", "x"), ("file", "folder"), ("folder", "file"), ("folder", "folder/inner/x"), ("file", "file"):
        yield tried(os.rename, old, new)


def rename_of_working_folder() -> Steps:
    os.mkdir("old")
    os.chdir("old")
    os.rename("../old", "../new")
    write("file")
    yield os.path.basename(os.getcwd()), read("../new/file")


def removed_working_folder() -> Steps:
    os.mkdir("folder")
    os.chdir("folder")
    os.rmdir("../folder")
    yield tried(os.getcwd), tried(write, "file")


def errors_of_removal() -> Steps:
    os.mkdir("folder")
    write("folder/file")
    yield tried(os.rmdir, "folder"), tried(os.unlink, "folder"), tried(os.rmdir, "folder/file"), tried(os.unlink, "none")
    yield tried(os.mkdir, "folder"), tried(os.rmdir, ".")


def removed_file_stays_open() -> Steps:
    file = opened()
    os.unlink("file")
    yield os.write(file, b"x"), os.fsync(file), os.pread(file, 9, 0), os.fstat(file).st_nlink, os.listdir()


def hard_link() -> Steps:
    write("one")
    os.link("one", "other")
    yield os.path.samefile("one", "other"), os.stat("one").st_nlink, sorted(os.listdir()), tried(os.link, "one", "other")


def symbolic_link() -> Steps:
    write("file")
    os.symlink("file", "link")
    yield os.readlink("link"), read("link"), os.lstat("link").st_size, tried(os.open, "link", os.O_NOFOLLOW)
    yield tried(os.readlink, "file")


def absolute_link() -> Steps:
    path = os.path.abspath("file")
    os.symlink(path, "link")
    write("link")
    yield os.readlink("link") == path, read("file"), os.lstat("link").st_size == len(path), os.path.realpath("link") == path


def dangling_link() -> Steps:
    os.symlink("file", "link")
    yield tried(os.stat, "link"), tried(opened, "link", os.O_EXCL), write("link"), read("file")


def chain_of_dangling_links() -> Steps:
    os.symlink("second", "first")
    os.symlink("file", "second")
    yield write("first"), sorted(os.listdir()), write("file", b"again"), read("first")


def loop_of_links() -> Steps:
    os.symlink("link", "link")
    yield tried(read, "link"), tried(write, "link"), tried(os.stat, "link")


def parent_of_link() -> Steps:
    os.makedirs("outer/inner")
    os.symlink("outer/inner", "link")
    write("link/../file")
    yield sorted(os.listdir("outer"))


def parent_of_missing_folder() -> Steps:
    write("file")
    yield tried(read, "none/../file"), tried(read, "file/../file"), tried(os.stat, "file/.") == "ENOTDIR"


def paths_from_descriptor() -> Steps:
    os.mkdir("folder")
    folder = os.open("folder", os.O_RDONLY)
    os.close(os.open("one", os.O_CREAT, dir_fd=folder))
    os.rename("one", "../other", src_dir_fd=folder, dst_dir_fd=folder)
    yield os.listdir(folder), os.stat("../other", dir_fd=folder).st_size, tried(os.stat, "x", dir_fd=opened())
    yield tried(os.stat, "x", dir_fd=os.pipe()[0])


def path_of_descriptor() -> Steps:
    file = opened()
    write(f"/proc/self/fd/{file}")
    yield os.readlink(f"/proc/self/fd/{file}") == os.path.abspath("file"), read("file")


def kinds_in_listing() -> Steps:
    write("file")
    os.mkdir("folder")
    os.symlink("none", "link")
    yield sorted((it.name, it.is_file(), it.is_dir(), it.is_symlink()) for it in os.scandir())


def removal_during_listing() -> Steps:
    for number in range(300):
        os.mkdir(f"{number:0200}")
    yield len([os.rmdir(it) for it in os.scandir()]), os.listdir()


def time_of_change() -> Steps:
    write("file")
    os.utime("file", ns=(0, 5_000_000_000))
    yield os.stat("file").st_mtime_ns, read("file"), os.stat("file").st_mtime_ns
    write("file")
    yield abs(os.stat("file").st_mtime - time.time()) < PATIENCE


def time_in_the_future() -> Steps:
    write("file")
    os.utime("file", (0, time.time() + 10 * PATIENCE))
    write("file")
    yield abs(os.stat("file").st_mtime - time.time()) < PATIENCE


def time_of_folder() -> Steps:
    os.utime(".", (1, 1))
    yield tried(os.unlink, "none"), os.stat(".").st_mtime, write("file"), os.stat(".").st_mtime > 1


def time_of_access() -> Steps:
    write("file")
    os.utime("file", (1, 2))
    yield os.stat("file").st_atime, os.stat("file").st_ctime > 2


def shared_mapping() -> Steps:
    write("file")
    memory = mmap.mmap(opened(), 0)
    memory[:1] = b"C"
    yield memory.flush(), read("file"), os.pwrite(opened(), b"O", 1), memory[:]
    yield memory.resize(9), os.stat("file").st_size


def private_mapping() -> Steps:
    write("file")
    memory = mmap.mmap(opened(), 0, access=mmap.ACCESS_COPY)
    memory[:1] = b"C"
    yield memory[:], read("file")


def flock() -> Steps:
    one, other = opened(), opened()
    fcntl.flock(one, fcntl.LOCK_EX)
    yield tried(fcntl.flock, other, fcntl.LOCK_SH | fcntl.LOCK_NB)
    later(os.close, one)
    yield fcntl.flock(other, fcntl.LOCK_EX)


def record_lock() -> Steps:
    file = opened()
    fcntl.lockf(file, fcntl.LOCK_EX)
    os.write(file, b"x")
    os.fsync(file)
    yield exit_code(fork(lambda: tried(fcntl.lockf, file, fcntl.LOCK_EX | fcntl.LOCK_NB) == "EAGAIN"))
    child = fork(lambda: fcntl.lockf(file, fcntl.LOCK_EX))
    time.sleep(MOMENT)
    os.close(opened())
    yield exit_code(child)


def holder_of_lock() -> Steps:
    file = opened()
    fcntl.lockf(file, fcntl.LOCK_EX)
    yield exit_code(fork(lambda: struct.unpack(LOCK, fcntl.fcntl(file, fcntl.F_GETLK, WRITE_LOCK))[-1] == os.getppid()))


def copy_tree() -> Steps:
    os.makedirs("one/inner")
    write("one/inner/file")
    shutil.copytree("one", "other")
    shutil.rmtree("one")
    yield list(os.walk(".")), read("other/inner/file")


def sendfile_to_file() -> Steps:
    write("source")
    yield tried(os.sendfile, opened(), opened("source"), 0, 9), read("file")


def temporary_file() -> Steps:
    with tempfile.TemporaryFile(dir=".") as file:
        yield file.write(b"x"), file.seek(0), file.read(), os.listdir()


def devices() -> Steps:
    yield write("/dev/null"), read("/dev/null"), len(os.read(os.open("/dev/urandom", os.O_RDONLY), 9))


def inotify() -> Steps:
    watcher = libc.inotify_init()
    libc.inotify_add_watch(watcher, os.getcwdb(), IN_CREATE)
    later(write, "file")
    yield os.read(watcher, 99)


def sqlite() -> Steps:
    for journal in "delete", "wal":
        one, other = (sqlite3.connect(journal, timeout=0) for _ in range(2))
        one.executescript(f"pragma journal_mode = {journal}; create table numbers (number)")
        one.execute("insert into numbers values (1)")
        yield other.execute("select * from numbers").fetchall(), one.commit(), other.execute("select * from numbers").fetchall()
