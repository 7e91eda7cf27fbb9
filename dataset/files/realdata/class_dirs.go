package realdata

import (
	"path"
	"slices"
	"strings"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/space"
)

// A folder that is named after a level of the class is a class, even if a layout has the same name, as with masks or
// train. So every rule that looks for such names reads a path through [Set.layoutPath].

// isLayoutName reports whether a folder's name may denote a split, or a kind of file.
func isLayoutName(name string) bool {
	return splitName.MatchString(name) || folder.IsImageFolder(name) || maskFolder.MatchString(name+"/")
}

// findClassDirs sets ClassDirs.
func (s *Set) findClassDirs() {
	s.ClassDirs = map[string]bool{}
	if s.options.Space == nil {
		return
	}

	hasExamples := lists.Set(lists.Map(lists.Prefer(s.all, imagefile.HasExtension), path.Dir))
	children := map[string][]string{}
	isListed := map[string]bool{".": true}
	for dir := range hasExamples {
		for ; !isListed[dir]; dir = path.Dir(dir) {
			isListed[dir] = true
			children[path.Dir(dir)] = append(children[path.Dir(dir)], path.Base(dir))
		}
	}

	for _, levels := range s.options.classLevels() {
		isLevel := evidence.NewClasses(nil /* renamed */, levels).Has
		for parent, names := range children {
			// In train/car and train/images, train is a split even if it is also a level.
			classes := lists.Filter(names, func(name string) bool {
				inner := children[path.Join(parent, name)]
				encloses := slices.ContainsFunc(inner, isLevel) || slices.ContainsFunc(inner, isLayoutName)
				return !isLayoutName(name) || (isLevel(name) && !encloses)
			})

			// So it is beside val, as masks is a folder of masks beside images, unless an ordinary name is a level too.
			hasLayout := len(classes) < len(names) || hasExamples[parent] || s.options.needsObjects()
			provesClasses := func(name string) bool { return isLevel(name) && (!hasLayout || !isLayoutName(name)) }
			if !slices.ContainsFunc(classes, provesClasses) {
				continue
			}
			for _, name := range classes {
				s.ClassDirs[path.Join(parent, name)] = true
			}
		}
	}
}

func (o Options) needsObjects() bool { return o.Format == "yolo" || o.Format == "coco" }

// classLevels returns the levels of the class factor or, if that is unknown, of each factor that may be it.
func (o Options) classLevels() (levels [][]string) {
	if o.ClassFactor != "" {
		return [][]string{evidence.ClassNames(o.Space, o.ClassFactor)}
	}
	for _, factor := range o.Space.Factors {
		names := evidence.ClassNames(o.Space, factor.Name)
		if factor.Kind != space.Numeric && lists.Count(names, splitName.MatchString) < len(names) {
			levels = append(levels, names)
		}
	}
	return levels
}

// layoutPath returns a path in which each class folder has a name without meaning.
func (s *Set) layoutPath(name string) string {
	parts := strings.Split(name, "/")
	end := 0
	for i, part := range parts {
		end += len(part)
		if s.ClassDirs[name[:end]] {
			parts[i] = "_"
		}
		end += len("/")
	}
	return strings.Join(parts, "/")
}
