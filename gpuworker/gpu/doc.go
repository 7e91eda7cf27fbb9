// Package gpu discovers a machine's GPUs and monitors their health and utilisation.
//
// It runs the vendors' tools, nvidia-smi and amd-smi. They need no cgo and are installed wherever a driver is,
// including containers. A GPU partitioned with NVIDIA's MIG is listed as its instances, each with its own memory.
//
// NVIDIA's Xid errors, which the driver reports only to the kernel, are read from the kernel log if this process has
// permission.
//
// # Failures
//
// A machine without these tools has no GPUs, which is not an error. If a tool fails, the error includes its output. A
// tool that hangs is killed after [ToolTimeout], and the error says so. A value that a GPU does not report is -1.
//
// One bad GPU does not hide the others: when nvidia-smi fails as a whole, each GPU is queried by
// itself. A GPU that is lost or needs a reset is still listed, with a fault.
//
// No test runs on a real GPU. The fake tools of the tests follow published output of the real ones.
package gpu
