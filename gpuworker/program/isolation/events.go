package isolation

import (
	"path/filepath"

	"hone/internal/filetree"
)

// event is the kernel's report on a watched file, or on an entry of a watched folder.
type event struct {
	watch   int
	name    string
	isWrite bool
	// hasEnded is set on the last event of a watch, which reports nothing else.
	hasEnded bool
}

// openEventQueue is a variable, so that tests can run as on a system without events.
var openEventQueue = newEventQueue

// folderWatch tells where a tree may have changed, so that the cost of a call does not grow with the project.
type folderWatch struct {
	queue   *eventQueue
	folders map[int]string
	// unwatched has the stamps of the folders for which the system reports no events.
	unwatched map[string]filetree.Stamp
}

func newFolderWatch() *folderWatch {
	return &folderWatch{queue: openEventQueue(), folders: map[int]string{}, unwatched: map[string]filetree.Stamp{}}
}

// add watches the folder dir of the tree below base.
func (w *folderWatch) add(base, dir string) {
	if watch, ok := w.queue.watchEntries(base + dir); ok {
		w.folders[watch] = dir
	} else {
		w.unwatched[dir] = filetree.StampAt(base + dir)
	}
}

// take returns the paths that had events since the last time. The value says whether that file was written to.
func (w *folderWatch) take() (isWritten map[string]bool, isComplete bool) {
	isWritten = map[string]bool{}
	events, isComplete := w.queue.take()
	for _, e := range events {
		dir, isKnown := w.folders[e.watch]
		if e.hasEnded {
			delete(w.folders, e.watch)
		} else if isKnown && e.name != "" {
			path := filepath.Join(dir, e.name)
			isWritten[path] = isWritten[path] || e.isWrite
		}
	}
	return isWritten, isComplete
}

// isSameFolder reports whether the watch of a folder still applies. It does not if the folder was replaced.
func (w *folderWatch) isSameFolder(base, dir string) bool {
	if _, isUnwatched := w.unwatched[dir]; isUnwatched {
		return true
	}
	watch, ok := w.queue.watchEntries(base + dir) // a watched folder keeps its number
	return ok && w.folders[watch] == dir
}
