package server

import (
	"testing"
	"testing/fstest"
)

// A server's memory is limited by the machine's and by the limit of every enclosing cgroup.
func TestAllowedMemory(t *testing.T) {
	const gib = 1 << 30
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"a machine":             {map[string]string{"proc/self/cgroup": "0::/user.slice\n", "sys/fs/cgroup/user.slice/memory.max": "max\n"}, 16 * gib},
		"version 2":             {map[string]string{"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "4294967296\n"}, 4 * gib},
		"version 2, one above":  {map[string]string{"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "max\n", "sys/fs/cgroup/a/memory.max": "2147483648\n"}, 2 * gib},
		"version 2, container":  {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "2147483648\n"}, 2 * gib},
		"version 1":             {map[string]string{"proc/self/cgroup": "3:cpu,cpuacct:/x\n7:memory:/x\n", "sys/fs/cgroup/memory/x/memory.limit_in_bytes": "3221225472\n"}, 3 * gib},
		"version 1, container":  {map[string]string{"proc/self/cgroup": "7:memory:/docker/0a1b\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "2147483648\n"}, 2 * gib},
		"version 1, no limit":   {map[string]string{"proc/self/cgroup": "7:memory:/\n0::/\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n"}, 16 * gib},
		"more than there is":    {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "68719476736\n"}, 16 * gib},
		"another group's limit": {map[string]string{"proc/self/cgroup": "3:cpu:/x\n", "sys/fs/cgroup/x/memory.max": "1\n"}, 16 * gib},
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal:       16777216 kB\nMemFree:         1 kB\n")}}
		for path, text := range c.files {
			root[path] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := allowedMemory(root); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
