// Package powerloss is a FUSE file system that discards unsynced data, so that tests can simulate a power loss.
// kill -9 alone proves nothing about durability, because the kernel keeps a dead process's writes.
//
// # Durability model
//
// The file system guarantees only what POSIX does, which is less than any real file system:
//
//   - A file's contents and size are kept as of its last fsync or fdatasync. Later
//     preallocation and truncation are undone too.
//   - Directory entries (create, rename, remove, mkdir) are kept as of the
//     directory's last fsync. Syncing a file does not persist its entry.
//   - Within a directory, changes persist in order, and a rename within it is
//     atomic. Directories are independent: after a rename from one to another,
//     the file has its old name if neither was synced;
//     if one was, the file may have both names, or none.
//   - A file whose entry was synced but whose contents were not is empty.
//
// [Disk.Lose] without randomness drops all unsynced data. With randomness, any part of it may survive: each
// 512-byte sector independently, the file size, and any prefix of a directory's changes. The last write may
// therefore be torn anywhere, and a later write may survive without an earlier one.
//
// Synced data outlives the processes that wrote it, but not the Disk: metadata is in this process's memory, and
// file contents are in plain files.
//
// The package needs Linux, /dev/fuse and permission to mount; [Supported] checks that. The process that owns a
// Disk must not mmap its files.
package powerloss
