package isolation

import (
	"fmt"
	"os"
	"path/filepath"

	"hone/internal/filetree"
)

// An overlay copies a file as soon as it is opened for writing, as SQLite does even for a query. If the call leaves a
// large copy unchanged, it becomes a spare, which a later call gets without copying.

const minSpareBytes = 1 << 20

// collectSpares removes the unchanged files from those that an attempt has written.
func (p *Project) collectSpares(a *attempt) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for path, own := range a.written {
		stamp := filetree.StampAt(own)
		if stamp != filetree.StampAt(path) || stamp.Size < minSpareBytes {
			continue
		}

		delete(a.written, path)
		p.copyCount++
		spare := filepath.Join(p.scratch, fmt.Sprint("spare-", p.copyCount))
		if os.Rename(own, spare) == nil {
			p.spares[path] = append(p.spares[path], spare)
		}
	}
}

// placeSpares moves a spare of each file into an upper layer. Without one, the overlay copies the file again.
func (p *Project) placeSpares(base string, l *layout) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for path, spares := range p.spares {
		if len(spares) == 0 {
			continue
		}
		spare := spares[0]
		p.spares[path] = spares[1:]

		isCurrent := filetree.StampAt(spare) == filetree.StampAt(path) && !l.isPrivate(path)
		if isCurrent && os.MkdirAll(filepath.Dir(base+path), 0o750) == nil {
			_ = os.Rename(spare, base+path)
		}
		_ = os.Remove(spare)
	}
}
