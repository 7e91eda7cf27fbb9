package isolation

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"hone/gpuworker/program/child"
	"hone/gpuworker/program/placeholder"
	"hone/internal/filetree"
	"hone/internal/lists"
)

// The call gets a mount namespace, in which an overlay file system covers each root. All paths stay valid, and nothing
// is copied until it is written. The overlay's upper layer then has exactly the call's changes. This needs Linux 5.11,
// util-linux 2.36, and either privileges or user namespaces.

// opaqueAttribute marks a folder of the upper layer that hides the original's entries.
const opaqueAttribute = "user.overlay.opaque"

// mountEscaper writes a path as tables of mounts have it.
var mountEscaper = strings.NewReplacer(" ", `\040`, "\t", `\011`, "\n", `\012`, `\`, `\134`)

// needsUserNamespace is set for an ordinary user. Programs that gain privileges, such as sudo, fail in that namespace.
var needsUserNamespace = os.Geteuid() != 0

// overlay is the folder that has the layers of one call.
type overlay struct {
	dir   string
	roots []string
	// files lie outside the roots. Each is covered by its placed copy.
	files []string
}

func (o *overlay) base() string { return filepath.Join(o.dir, "upper") }

// canMount tries an overlay.
func (p *Project) canMount(roots ...string) bool {
	// An overlay would not show the file systems that are mounted below its root.
	mounts, err := os.ReadFile("/proc/self/mounts")
	hasMounts := func(root string) bool { return strings.Contains(string(mounts), " "+mountEscaper.Replace(root)+"/") }
	if err != nil || slices.ContainsFunc(roots, hasMounts) {
		return false
	}

	o := &overlay{dir: filepath.Join(p.scratch, "probe"), roots: roots}
	defer filetree.RemoveAll(o.dir)
	probe := &layout{shared: p.shared, hidden: map[string]bool{roots[0] + "/.hone-probe": true}}
	file := o.base() + roots[0] + "/.hone-probe/file"
	if o.prepare(probe) != nil || os.WriteFile(file, []byte("\n"), 0o600) != nil {
		return false
	}

	// Some kernels report no reads of the upper layer.
	queue := openEventQueue()
	defer queue.close()
	queue.watchFirstUse(file)

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err = child.Command(ctx, "/bin/sh", "-c", o.wrap(roots[0], "read -r _ < .hone-probe/file; rm -r .hone-probe")).Run()
	events, _ := queue.take()
	p.overlayHasEvents = p.overlayHasEvents || (len(events) > 0 && !events[0].hasEnded)
	return err == nil
}

// prepare writes the upper layer and the table of mounts.
func (o *overlay) prepare(l *layout) error {
	// Each overlay is assembled elsewhere, because it will cover the shared paths that it needs.
	var assemble, cover string
	for i, root := range o.roots {
		part := func(name string) string { return filepath.Join(o.dir, fmt.Sprint(name, i)) }

		// The links keep the user's paths out of the mount's options, where commas and colons are syntax.
		err := os.MkdirAll(o.base()+root, 0o750)
		if err == nil {
			err = os.Mkdir(part("work"), 0o750)
		}
		if err == nil {
			err = os.Mkdir(part("merged"), 0o750)
		}
		if err == nil {
			err = os.Symlink(root, part("lower"))
		}
		if err == nil {
			err = os.Symlink(o.base()+root, part("upper"))
		}
		if err != nil {
			return err
		}

		// Without volatile, the end of each call would flush the whole disk.
		options := fmt.Sprintf("overlay lowerdir=lower%d,upperdir=upper%[1]d,workdir=work%[1]d,userxattr,volatile", i)
		assemble += mountLine("overlay", part("merged"), options)
		for _, path := range outermost(l.shared) {
			isVisible := filetree.Exists(path) && !covers(l.hidden, path) && !covers(l.removed, path) && resolve(path) == path
			if filetree.IsWithin(path, root) && isVisible {
				assemble += mountLine(path, part("merged")+path[len(root):], "none bind")
			}
		}

		// The root that has o.dir is covered last, because the other overlays can no longer be reached afterwards.
		line := mountLine(part("merged"), root, "none rbind")
		if filetree.IsWithin(o.dir, root) {
			cover += line
		} else {
			cover = line + cover
		}
	}

	for _, path := range o.files {
		if l.placed[path] != "" {
			assemble += mountLine(o.base()+path, path, "none bind")
		}
	}

	hidden := maps.Clone(l.hidden)
	for _, path := range outermost(l.removed) {
		hidden[path] = false
	}
	table := []byte(assemble + cover)
	if err := os.WriteFile(filepath.Join(o.dir, "fstab"), table, 0o640); err != nil {
		return err
	}
	if err := o.hide(hidden); err != nil {
		return err
	}
	return l.writeEdited(o.base())
}

func mountLine(source, target, typeAndOptions string) string {
	return fmt.Sprintln(mountEscaper.Replace(source), mountEscaper.Replace(target), typeAndOptions)
}

// hide covers each folder by an opaque one, and each file by a whiteout, which is a device with the number 0.
func (o *overlay) hide(hidden map[string]bool) error {
	for _, path := range lists.SortedKeys(hidden) {
		upper := o.base() + path
		var err error
		switch {
		case hidden[path]:
			err = os.MkdirAll(upper, 0o750)
			if err == nil {
				err = unix.Setxattr(upper, opaqueAttribute, []byte("y"), 0)
			}
		case filetree.Exists(path) && !covers(hidden, filepath.Dir(path)):
			err = os.MkdirAll(filepath.Dir(upper), 0o750)
			if err == nil {
				err = unix.Mknod(upper, unix.S_IFCHR, 0)
			}
		}
		if err != nil {
			return fmt.Errorf("hide %s: %w", path, err)
		}
	}
	return nil
}

// wrap returns a shell command that runs a script in the folder workDir, under the overlay.
func (o *overlay) wrap(workDir, script string) string {
	enter := "unshare --mount"
	restoreUser := ""
	if needsUserNamespace {
		enter += " --map-root-user"
		restoreUser = fmt.Sprintf("unshare --map-user=%d --map-group=%d ", os.Geteuid(), os.Getegid())
	}

	setUp := `cd "$1"; mount --no-mtab --all --fstab fstab; cd "$2"; exec ` + restoreUser + `/bin/sh -ec "$3"`
	arguments := lists.Map([]string{setUp, "sh", o.dir, workDir, script}, placeholder.Quote)
	return enter + " /bin/sh -ec " + strings.Join(arguments, " ")
}

// addChanges reads the upper layer.
func (o *overlay) addChanges(c *changes, l *layout) {
	for _, root := range o.roots {
		for upper, entry := range filetree.Walk(o.base() + root) {
			path := strings.TrimPrefix(upper, o.base())
			isRemoved := entry.Type()&fs.ModeCharDevice != 0 || (entry.IsDir() && isOpaque(upper))
			if isRemoved && !l.isPrivate(path) && !covers(l.removed, path) && filetree.Exists(path) {
				c.removed = append(c.removed, path)
			}
			c.addWritten(o.base(), path, entry, l)
		}
	}
}

func isOpaque(dir string) bool {
	_, err := unix.Getxattr(dir, opaqueAttribute, nil)
	return err == nil
}
