package replica

import "github.com/hashicorp/raft"

// Internals of a node that only the tests of whole clusters use.
var (
	ErrConflict    = errConflict
	ReadMembership = readMembership
	RestoreFrom    = restoreSnapshot
	Keep           = keep
	Flip           = flip
)

// Damage is the error of a node whose files have gone bad.
type Damage = corruptionError

func (n *Node) Raft() *raft.Raft { return n.raft }
