package isolation

import (
	"encoding/json"
	"os"

	"hone/internal/filetree"
)

// recordFile has the stamps of the published files, so that the calls of the next run may change them too. Only a
// project of hone run has its folder. Without the record, those files are the user's.
const recordFile = ".hone/generator-files.json"

func (p *Project) readRecord() {
	var stamps map[string]filetree.Stamp
	content, _ := os.ReadFile(p.locate(recordFile))
	_ = json.Unmarshal(content, &stamps)

	for path, stamp := range stamps {
		if filetree.StampAt(path) == stamp {
			p.published[path] = &publishedFile{stamp: stamp, versions: []filetree.Stamp{stamp}}
		}
	}
}

// Close records the files that the calls have published.
func (p *Project) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, c := range p.idleCopies {
		c.close()
	}
	p.idleCopies = nil

	stamps := map[string]filetree.Stamp{}
	for path, file := range p.published {
		if file.stamp != (filetree.Stamp{}) && !isBytecode(path) {
			stamps[path] = file.stamp
		}
	}
	if content, err := json.Marshal(stamps); err == nil && len(stamps) > 0 {
		_ = os.WriteFile(p.locate(recordFile), content, 0o640)
	}
}
