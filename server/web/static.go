package web

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"

	"hone/server/report"
)

//go:embed static styles templates
var files embed.FS

// staticFiles are the files under /static/VERSION/, by name. version is a digest of them all, so browsers can cache
// them forever.
var staticFiles = sync.OnceValues(func() (content map[string][]byte, version string) {
	content = map[string][]byte{"hone.css": []byte(report.ExperimentStyle), "gallery.js": []byte(report.GalleryScript)}
	digest := sha256.New()
	digest.Write(content["hone.css"])
	digest.Write(content["gallery.js"])

	// Reading an embedded file system does not fail.
	_ = fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, _ error) error {
		folder, rest, _ := strings.Cut(name, "/")
		if entry.IsDir() || folder == "templates" {
			return nil
		}
		if folder == "styles" {
			rest = "hone.css" // the styles are concatenated in the order of their names
		}

		data, _ := files.ReadFile(name)
		content[rest] = append(content[rest], data...)
		digest.Write(data)
		return nil
	})
	return content, hex.EncodeToString(digest.Sum(nil)[:5])
})

// staticTypes does not rely on package mime, whose results depend on the machine.
var staticTypes = map[string]string{
	".css": "text/css; charset=utf-8",
	".js":  "text/javascript; charset=utf-8",
	".svg": "image/svg+xml",
}

func staticURL(name string) string {
	_, version := staticFiles()
	return "/static/" + version + "/" + name
}

func serveStatic(w http.ResponseWriter, r *http.Request) {
	content, version := staticFiles()
	name := r.PathValue("name")
	body := content[name]
	contentType := staticTypes[path.Ext(name)]
	if body == nil || contentType == "" {
		http.NotFound(w, r)
		return
	}

	cache := "max-age=31536000, immutable"
	if r.PathValue("version") != version { // the page came from another build, during a rolling upgrade
		cache = "no-store"
	}
	setHeaders(w, contentType, cache)
	writeBody(w, r, http.StatusOK, body)
}
