package isolation

import (
	"os"
	"path/filepath"
	"time"

	"hone/internal/filelock"
	"hone/internal/wait"
)

// A call has the turn while it reads or changes what calls share, or throughout if calls run one at a time. Once there are
// versions, the turn also excludes the calls of other processes in the same project.

// waitInterval is the time between two reports that a call is waiting.
const waitInterval = 100 * time.Millisecond

// takeTurn waits for the turn, unless the attempt has it.
func (p *Project) takeTurn(a *attempt) error {
	if !a.hasTurn {
		if err := a.await(p.turn); err != nil {
			return err
		}
		a.hasTurn = true
	}
	if a.lock != nil {
		return nil
	}

	lock, err := os.OpenFile(filepath.Join(p.store.dir, "turn"), os.O_RDWR|os.O_CREATE, 0o666) //nolint:gosec // it is empty
	if err != nil {
		return nil //nolint:nilerr // there are no versions yet
	}
	isLocked := make(chan struct{})
	go func() {
		_ = filelock.Lock(lock) // some file systems have no locks
		close(isLocked)
	}()
	if err := a.await(isLocked); err != nil {
		go func() {
			<-isLocked
			_ = lock.Close()
		}()
		return err
	}
	a.lock = lock
	return nil
}

// endTurn passes the turn on, if the attempt has it.
func (p *Project) endTurn(a *attempt) {
	if a.lock != nil {
		_ = a.lock.Close()
		a.lock = nil
	}
	if a.hasTurn {
		a.hasTurn = false
		p.turn <- struct{}{}
	}
}

// await receives from a channel, unless the call ends first.
func (a *attempt) await(ready <-chan struct{}) error {
	for !wait.Within(waitInterval, ready) {
		if err := a.reportWait(); err != nil {
			return err
		}
	}
	return nil
}

// reportWait calls OnWait, if that is due.
func (a *attempt) reportWait() error {
	if a.OnWait == nil || time.Since(a.lastReport) < waitInterval {
		return nil
	}
	a.lastReport = time.Now()
	return a.OnWait()
}
