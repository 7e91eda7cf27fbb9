package folder

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/media/imagefile"
	"hone/internal/lists"
)

// This file recognises the temporary names under which many programs write a file until it is complete.

// Listing has the files of a folder into which others may be transferred.
type Listing struct {
	// Paths has the files that [Walk] visits, apart from temporary ones.
	Paths []string
	// Transfers maps each temporary file, hidden or not, to the path that it is to get, or to "" if that is unknown.
	Transfers map[string]string
}

// transferSuffixes are appended to a file's name, and are no format's extension.
var transferSuffixes = []string{
	"filepart",                           // WinSCP
	"crdownload", "crswap", "opdownload", // Chromium and Opera
	"gstmp", "_copying_", // gsutil and Hadoop
	"!sync", "!qb", "!ut", // Resilio Sync and BitTorrent clients
	"aria2", "lftp-pget-status", // the control files beside a partial file
}

// ambiguousSuffixes are appended too, but may also be the extension of a user's own files.
var ambiguousSuffixes = strings.Fields("part partial tmp temp download upload uploading incomplete inprogress")

// transferNames match the other temporary names. Their group is the final name.
var transferNames = []*regexp.Regexp{
	regexp.MustCompile(`^(?:\.syncthing\.|~syncthing~)(.+)\.tmp$`),
	regexp.MustCompile(`^\.in\.(.+?)\.(?:\d+\.?)?$`),            // ProFTPD
	regexp.MustCompile(`^\.azDownload-[[:xdigit:]-]{36}-(.+)$`), // AzCopy
	regexp.MustCompile(`^\.(.+)\.~[[:xdigit:]]+$`),              // Nextcloud
	regexp.MustCompile(`^\.(.+)\.[[:alnum:]]{6}$`),              // rsync
	regexp.MustCompile(`^([^.].*)\.[[:alnum:]]{8}\.partial$`),   // rclone
	regexp.MustCompile(`^([^.].*?)(?:_\.gstmp|[_~])$`),          // gsutil, and the uploads of cameras
}

var (
	// hexSuffix matches what the AWS CLI appends. Eight decimal digits are more likely a date.
	hexSuffix = regexp.MustCompile(`^\d*[a-fA-F][[:xdigit:]]*$`)
	// anonymousTransfer matches a temporary name of Pure-FTPd, which lacks the final one.
	anonymousTransfer = regexp.MustCompile(`^\.pureftpd-(upload|rename)\.`)
	// transferFolder matches the path of what may be a temporary folder of Safari. Its group is the final name.
	transferFolder = regexp.MustCompile(`^(?:.*/)?([^/]+\.\w+)\.download/`)
	// randomPart matches what Firefox inserts before the extension, beside an empty file of the final name.
	randomPart = regexp.MustCompile(`\.[a-z]*[A-Z\d_-][\w-]*(\.\w+)$`)
)

// Scan lists a folder, and tells its files from the temporary files of transfers.
func Scan(files fs.FS) (Listing, error) {
	var visible, hidden []string
	err := walk(files, func(file string) error {
		visible = append(visible, file)
		return nil
	}, func(file string) { hidden = append(hidden, file) })

	names := neighboursOf(visible)
	listing := Listing{Transfers: map[string]string{}}
	for i, file := range slices.Concat(visible, hidden) {
		target, isTemporary := names.targetOf(file)
		switch {
		case isTemporary:
			listing.Transfers[file] = target
		case i < len(visible):
			listing.Paths = append(listing.Paths, file)
		}
	}
	return listing, err
}

// Awaited lists the files that do not exist yet, although their transfer has begun.
func (l Listing) Awaited() []string {
	awaited := lists.Set(lists.SortedValues(l.Transfers))
	delete(awaited, "")
	for _, file := range l.Paths {
		delete(awaited, file)
	}
	return lists.SortedKeys(awaited)
}

// neighbours describes the visible files of a folder, which decide whether an ambiguous name is temporary.
type neighbours struct {
	exists, hasType map[string]bool
	// isImageStem has the paths of the images, without their extensions.
	isImageStem map[string]bool
}

func neighboursOf(paths []string) neighbours {
	return neighbours{
		exists:      lists.Set(paths),
		hasType:     lists.Set(lists.Map(paths, Type)),
		isImageStem: lists.Set(lists.Map(lists.Filter(paths, imagefile.CanVerify), withoutExtension)),
	}
}

func withoutExtension(file string) string { return strings.TrimSuffix(file, path.Ext(file)) }

// isFinal reports whether a name has an extension that a complete file of the folder may have.
func (n neighbours) isFinal(name string) bool {
	kind := Type(name)
	return kind != "" && (IsBinaryFormat(name) || isAuxiliary(kind) || n.hasType[kind])
}

// targetOf reports whether a file is temporary, and returns the path that it is to get, if its name shows that.
func (n neighbours) targetOf(file string) (target string, isTemporary bool) {
	dir, base := path.Split(file)
	// Safari's folder has a file of the final name, unlike a user's folder such as site.com.download.
	if match := transferFolder.FindStringSubmatch(file); match != nil && (n.exists[match[0]+match[1]] || IsBinaryFormat(match[1])) {
		return "", true
	}
	for _, pattern := range transferNames {
		if match := pattern.FindStringSubmatch(base); match != nil && n.isFinal(match[1]) {
			return dir + match[1], true
		}
	}

	name, suffix, _ := cutLast(base)
	name = strings.TrimPrefix(name, ".")
	isCertain := slices.Contains(transferSuffixes, strings.ToLower(suffix))
	isAmbiguous := slices.Contains(ambiguousSuffixes, strings.ToLower(suffix))
	isRandom := len(suffix) == 8 && hexSuffix.MatchString(suffix)
	if (isCertain || isAmbiguous || isRandom) && n.isFinal(name) {
		if placeholder := dir + randomPart.ReplaceAllString(name, "$1"); n.exists[placeholder] && !n.exists[dir+name] {
			return placeholder, true
		}
		return dir + name, true
	}

	// Among images, 1234.tmp is temporary, unless it is a further file of the image 1234.png.
	hasImage := n.isImageStem[dir+name] || n.isImageStem[dir+withoutExtension(name)]
	isStray := isAmbiguous && len(n.isImageStem) > 0 && !hasImage
	return "", isCertain || isStray || anonymousTransfer.MatchString(base)
}

// binaryTypes are formats other than those of package imagefile in which every file has a header.
var binaryTypes = strings.Fields(
	"dng cr2 cr3 nef arw jxl exr dcm nii nii.gz npy npz wav flac mp3 ogg mp4 mov avi mkv")

// IsBinaryFormat reports whether a file's name shows a format of which an empty file is no valid instance.
func IsBinaryFormat(file string) bool {
	kind := Type(file)
	return imagefile.CanVerify(kind) || slices.Contains(binaryTypes, kind)
}
