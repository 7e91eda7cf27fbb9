package testbed

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Usage is a process's CPU time and current memory.
type Usage struct {
	CPU      time.Duration
	Children time.Duration // the CPU time of child processes that have exited
	Resident int64         // bytes
	parent   int           // parent process ID
}

// Usage returns the resource usage of the node's process.
func (n *Node) Usage() (Usage, error) {
	u, err := UsageOf(n.Process.Process)
	if errors.Is(err, fs.ErrNotExist) {
		return u, fmt.Errorf("%s has ended, or there is no /proc on this machine: its log is %s", n.Name, n.Log.Name())
	}
	return u, err
}

// BusyChildren counts the node's child processes whose CPU time has reached minCPU.
func (n *Node) BusyChildren(minCPU time.Duration) (busyChildren int) {
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, path := range all {
		pid, _ := strconv.Atoi(filepath.Base(path))
		u, err := UsageOf(&os.Process{Pid: pid})
		if err == nil && u.parent == n.Process.Process.Pid && u.CPU >= minCPU {
			busyChildren++
		}
	}
	return busyChildren
}

// UsageOf reads a process's usage from /proc.
func UsageOf(process *os.Process) (u Usage, err error) {
	text, err := os.ReadFile("/proc/" + strconv.Itoa(process.Pid) + "/stat")
	if err != nil {
		return u, err
	}

	// The name of the program, in parentheses, may hold spaces.
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))

	// Positions of the fields after the name; see proc(5). Times are in ticks of 10 ms.
	const (
		parent         = 1
		user           = 11
		system         = 12
		childrenUser   = 13
		childrenSystem = 14
		pages          = 21
	)

	u.parent, err = strconv.Atoi(fields[parent])
	if err != nil {
		return u, err
	}

	for field, sum := range map[int]*time.Duration{
		user:           &u.CPU,
		system:         &u.CPU,
		childrenUser:   &u.Children,
		childrenSystem: &u.Children,
	} {
		ticks, err := strconv.ParseInt(fields[field], 10, 64)
		if err != nil {
			return u, err
		}
		*sum += time.Duration(ticks) * (time.Second / 100)
	}

	resident, err := strconv.ParseInt(fields[pages], 10, 64)
	u.Resident = resident * int64(os.Getpagesize())
	return u, err
}

// Usage returns the resource usage of each node.
func (c *Cluster) Usage() ([]Usage, error) {
	var all []Usage
	for _, n := range c.Nodes {
		u, err := n.Usage()
		if err != nil {
			return nil, err
		}
		all = append(all, u)
	}
	return all, nil
}
