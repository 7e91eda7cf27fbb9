package isolation

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// review decides whether an attempt counts, and then publishes its changes. Otherwise it prepares the next attempt.
func (p *Project) review(a, previous *attempt, next *strategy) (isFinal bool, _ error) {
	if err := p.readCurrent(a); err != nil {
		return false, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()

	isOutdated := a.layout.revision != p.revision
	mayHaveMoved, err := p.reviewForeign(a, previous)
	if err != nil {
		p.harm = err
		return false, err
	}

	switch {
	case isOutdated:
		next.conflicts++
		next.withoutVersions = nil
		next.testsCache = false
		return false, nil
	case a.IsRepetition && !mayHaveMoved:
		return true, nil
	case a.HasFailed && slices.ContainsFunc(previous.inputNames, a.mentions):
		p.showAgain(previous.mayBeInputs)
		return false, nil
	case p.hasConflict(a, next):
		return false, nil
	}
	if mustRepeat, err := p.needsOriginals(a, previous, next); mustRepeat || err != nil {
		return false, err
	}
	if p.hideEarlierOutput(a, previous, next) || mayHaveMoved {
		return false, nil
	}
	if other, mayWork := p.otherMethod(a); mayWork {
		next.method = other
		return false, nil
	}

	hasSucceeded := !a.HasFailed && a.unread == nil
	if hasSucceeded && a.method.copy {
		p.method = a.method
	}
	p.copyFailsToo = p.copyFailsToo || (!hasSucceeded && a.method.copy)
	p.hasSucceeded = p.hasSucceeded || hasSucceeded
	if a.Trial != nil {
		return true, nil
	}
	return true, p.publish(a)
}

// readCurrent takes the turn for an attempt that has ended, and reads the versions.
func (p *Project) readCurrent(a *attempt) (err error) {
	if a.Trial != nil {
		return nil
	}

	// The folder has the lock, which must exclude other processes before the first version is saved.
	p.mu.Lock()
	needsStore := len(p.versioned(a)) > 0 || slices.ContainsFunc(a.removed, func(path string) bool { return !p.mayChange(path, a) })
	p.mu.Unlock()
	if needsStore {
		_ = os.MkdirAll(p.store.dir, 0o777) // saving a version reports the error
	}

	if err := p.takeTurn(a); err != nil {
		return err
	}
	a.current, err = p.store.load()
	return err
}

// mountError matches the errors of renaming or linking a file from one mount to another, of removing a mount, and of
// changing a file whose owner or group the user namespace lacks.
var mountError = regexp.MustCompile(`(?i)cross-device|EXDEV|(errno|os error) (18|75)\b|resource busy|value too large for`)

// otherMethod returns the method to try if the overlay may be the cause of an error. It is a mount of its own, other
// processes such as Docker's daemon do not see its edits, and a user namespace denies privileges.
func (p *Project) otherMethod(a *attempt) (_ method, mayWork bool) {
	if !a.method.overlay {
		return a.method, false
	}
	hasMountError := mountError.MatchString(a.Output) // a script may continue after it
	isUsers := func(path string) bool { return !p.mayChange(path, a) }
	isHarmless := lists.Count(p.versioned(a), isUsers) == 0 && len(a.removed) == 0 && len(p.hidden) == 0

	if a.method.copy {
		return method{copy: true}, hasMountError && isHarmless && a.HasFailed
	}
	mayLackPrivileges := a.HasFailed && needsUserNamespace && !p.hasSucceeded
	mayWork = hasMountError || (!p.copyFailsToo && (mayLackPrivileges || a.unread != nil))
	return method{copy: true, overlay: hasMountError || !isHarmless}, mayWork
}

// Remedy returns advice for a command's error that its isolation may have caused, or "".
func Remedy(output string) string {
	switch {
	case mountError.MatchString(output):
		return "if Hone's protection of your files is the cause, move your earlier files out of the generator's folder, or " +
			"use a relative path"
	case strings.Contains(output, ".view/copy/"):
		return "each call runs in another copy of the project, so a cache must not store absolute paths"
	}
	return ""
}
