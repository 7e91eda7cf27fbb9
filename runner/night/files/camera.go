package files

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/dataset/files/importing"
	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/runner/project"
)

const (
	// MaxPhotographs is the number of photographs that a night imports. Of more, it takes a random choice, in which each
	// site has at least minPerSite, as far as half of the places suffice for that.
	MaxPhotographs = 500
	minPerSite     = 25
	// recentDays is the period before the newest photographs from which older ones still count.
	recentDays = 7
	// maxStrays is the number of files whose dates may be too late without making the other photographs old.
	maxStrays = 9
	// maxNameBytes leaves room for the suffix that a label queue adds to an example's name.
	maxNameBytes = 160
)

// Camera is the folder into which cameras write their photographs.
type Camera struct {
	Dir string
	// StateDir has what the nights know of the folder.
	StateDir string
	// IsErased, if set, recognises a photograph that the server has erased (C35).
	IsErased func([]loop.Member) bool
	// Imported, if set, returns the digests of the samples that nights have imported. It is called if StateDir lacks them.
	Imported func() ([]loop.Digest, error)
}

type cameraState struct {
	// Night is the day of the last night that has imported photographs.
	Night string
	// Newest is the day of the newest photographs so far.
	Newest string
	// Seen has the stamps of the files that 0.7 has seen. The next night moves them into the memory.
	Seen []string `json:",omitempty"`
	// Settled is [cameraWalk].settled.
	Settled map[key]int
	Sites   sites
	// Account is that of the last night.
	Account *Account
}

func (c *Camera) stateFile() string  { return filepath.Join(c.StateDir, "camera.json") }
func (c *Camera) memoryFile() string { return filepath.Join(c.StateDir, "camera.seen") }

// spoolDir has the taken photographs until they are imported, because a camera may overwrite or move them meanwhile.
func (c *Camera) spoolDir() string { return filepath.Join(c.StateDir, "intake") }

func (c *Camera) readState() (state cameraState) {
	if err := new(project.Project).ReadState(c.stateFile(), &state); err != nil {
		state = cameraState{} // the memory and the server still know the photographs
	}
	return state
}

// HasImported reports whether [Intake.MarkSeen] has marked photographs for a day's night.
func (c *Camera) HasImported(day string) bool { return c.readState().Night == day }

// DarkSites returns the sites whose photographs have stopped, or have lost their brightness.
func (c *Camera) DarkSites() []api.DarkSite { return c.readState().Sites.dark() }

// Account returns that of a day's night, or nil if that night was not the last to read the folder.
func (c *Camera) Account(day string) *Account {
	if account := c.readState().Account; account != nil && account.Day == day {
		return account
	}
	return nil
}

// photograph is a file that no night has seen under its name and with its time.
type photograph struct {
	name  string
	file  filetree.Stamp
	stamp key
	date  pathDate
	// ownDay is that of its last change, or "" if that cannot be right. day is the one that counts.
	ownDay, day, site string
}

// Intake has the photographs that no earlier night has seen.
type Intake struct {
	// Examples are those to import.
	Examples []importing.Prepared
	Account  Account

	camera *Camera
	state  cameraState
	memory *memory
	// lastDay is the last one that a camera in any time zone can have reached.
	lastDay    string
	deliveries map[string]*delivery
}

// Read finds the new photographs up to a day. No file or folder makes it fail. The caller closes the intake.
func (c *Camera) Read(ctx context.Context, day string) (*Intake, error) {
	in := &Intake{camera: c, state: c.readState(), deliveries: map[string]*delivery{}}
	in.Account = Account{Day: day, LeftOut: []Omission{}}
	in.lastDay = time.Now().AddDate(0, 0, 1).Format(time.DateOnly)
	in.state.Newest = min(in.state.Newest, day) // an earlier night may have had a wrong clock
	if err := errors.Join(in.Close(), os.MkdirAll(c.spoolDir(), 0o755), in.recall()); err != nil {
		return nil, err
	}

	unseen, err := in.list(ctx)
	if err == nil {
		err = in.choose(ctx, in.withoutOld(in.candidates(unseen)))
	}
	if err != nil {
		return nil, errors.Join(err, in.Close())
	}
	in.finish()
	return in, nil
}

// recall reads the memory. A new copy of the project, and one of 0.7, learn the imported photographs from the server.
func (in *Intake) recall() (err error) {
	in.memory, err = readMemory(in.camera.memoryFile())
	if err != nil || len(in.memory.earlier) > 0 || in.camera.Imported == nil {
		return err
	}
	digests, err := in.camera.Imported()
	for _, digest := range digests {
		in.memory.add(record{content: keyOf(digest)})
	}
	return err
}

// firstRecentDay returns the first day that counts beside a newest one, or "" if there is none.
func firstRecentDay(newest string) string {
	if newest == "" {
		return ""
	}
	return promotion.DaysBefore(newest, recentDays-1)
}

func (in *Intake) list(ctx context.Context) ([]*photograph, error) {
	first := firstRecentDay(in.state.Newest)
	walk := &cameraWalk{root: in.camera.Dir, memory: in.memory, account: &in.Account, settled: in.state.Settled}
	walk.isOld = func(dir string) bool {
		date := dateIn(dir+"/", in.lastDay)
		return date.isCertain && date.day < first
	}

	unseen, err := walk.run(ctx)
	if err != nil && ctx.Err() == nil { // the share may be back tomorrow
		in.Account.leaveOut(wholeFolder, importing.Unreadable(err), true /* isFault */)
		return nil, nil
	}
	in.state.Settled = walk.nowSettled
	return unseen, err
}

// candidates returns the images up to the night's day that may be new, with their days and sites.
func (in *Intake) candidates(unseen []*photograph) (candidates []*photograph) {
	wasSeen := lists.Set(lists.Map(in.state.Seen, parseKey))
	siteOfDir := map[string]string{}
	for _, p := range unseen {
		p.stamp = stampOf(p.name, p.file)
		in.setDay(p)
		dir := path.Dir(p.name)
		if _, isKnown := siteOfDir[dir]; !isKnown {
			siteOfDir[dir] = siteOf(dir)
		}
		p.site = siteOfDir[dir]

		switch unread := unreadRecord(p); {
		case wasSeen[p.stamp]:
			in.Account.Earlier++
			in.memory.add(unread)
		case p.day > in.Account.Day:
			in.Account.Later.add(p.name)
		case !imagefile.HasExtension(p.name):
			in.Account.leaveOut(p.name, formatError(p.name), false /* isFault */)
			in.memory.add(record{stamp: p.stamp})
		case in.memory.known[unread.moved] || in.memory.known[unread.restored]:
			in.Account.Repeated.add(p.name)
			in.memory.add(unread)
		default:
			candidates = append(candidates, p)
		}
	}
	return candidates
}

// formatError names the formats of images and clips, so that other files do not hide them.
func formatError(name string) error {
	if importing.Conversion(name) == "" && !folder.IsBinaryFormat(name) {
		return errors.New("is in no format for images")
	}
	return fmt.Errorf("has the unsupported format %s", strings.ToUpper(folder.Type(name)))
}

// setDay gives a file the certain date in its path, or else the day of its last change.
func (in *Intake) setDay(p *photograph) {
	night := in.Account.Day
	p.date = dateIn(p.name, in.lastDay)
	if own := time.Unix(0, p.file.Modified).Format(time.DateOnly); isPossible(own, in.lastDay) {
		p.ownDay = own
	}

	// A past night is replayed on copies, whose own time is too late.
	isReplayed := p.ownDay > night && p.date.day >= firstRecentDay(night)
	p.day = p.ownDay
	if p.date.isCertain || isReplayed {
		p.day = p.date.day
	}
}

// withoutOld returns the recent photographs. Those without a day have arrived since the last night, so they count too.
func (in *Intake) withoutOld(candidates []*photograph) (recent []*photograph) {
	dated := lists.Filter(candidates, func(p *photograph) bool { return p.day != "" })
	days := lists.Map(dated, func(p *photograph) string { return p.day })
	slices.Sort(days)
	if len(days) > 0 {
		in.state.Newest = max(in.state.Newest, days[len(days)-1-min(maxStrays, len(days)/4)])
	}
	first := firstRecentDay(in.state.Newest)
	in.Account.FirstDay = first

	hasRecent := map[string]bool{} // by site
	for _, p := range candidates {
		hasRecent[p.site] = hasRecent[p.site] || p.day >= first
	}
	for _, p := range candidates {
		// A known site that sends only old names has a clock that was reset. Beside recent names, they are an archive.
		wasReset := in.state.Sites[p.site] != nil && !hasRecent[p.site]
		hasWrongName := wasReset && first <= p.ownDay && p.ownDay <= in.Account.Day
		if p.day == "" || p.day >= first || hasWrongName {
			recent = append(recent, p)
			continue
		}
		in.Account.Old.add(p.name)
		in.memory.add(unreadRecord(p))
	}
	return recent
}

// choose takes each site's minimum, and then any photographs, in a random order.
func (in *Intake) choose(ctx context.Context, recent []*photograph) error {
	lists.SortBy(recent, func(p *photograph) key { return p.stamp })
	siteCount := len(lists.Set(lists.Map(recent, func(p *photograph) string { return p.site })))
	minimum := max(1, min(minPerSite, MaxPhotographs/2/max(1, siteCount)))

	for _, limit := range []int{minimum, MaxPhotographs} {
		var remaining []*photograph
		for _, p := range recent {
			site := in.deliveries[p.site]
			if len(in.Examples) == MaxPhotographs || (site != nil && site.Taken == limit) {
				remaining = append(remaining, p)
			} else if err := errors.Join(ctx.Err(), in.take(p)); err != nil {
				return err
			}
		}
		recent = remaining
	}

	for _, p := range recent {
		in.Account.SampledOut++
		in.deliveryOf(p.site).SampledOut++
		in.memory.add(unreadRecord(p))
	}
	return nil
}

func (in *Intake) deliveryOf(site string) *delivery {
	if in.deliveries[site] == nil {
		in.deliveries[site] = &delivery{SiteCount: SiteCount{CapturedBy: site}}
	}
	return in.deliveries[site]
}

// take adds a photograph to the examples, or else accounts for it. It fails only if it cannot write its copy.
func (in *Intake) take(p *photograph) error {
	leaveOut := func(reason error) error {
		in.Account.leaveOut(p.name, reason, true /* isFault */)
		if !errors.Is(reason, importing.ErrUnreadable) { // chmod leaves the stamp as it is
			in.memory.add(record{stamp: p.stamp})
		}
		return nil
	}
	content, err := importing.ReadPhotograph(filepath.Join(in.camera.Dir, p.name))
	if err != nil {
		return leaveOut(err)
	}
	members := []loop.Member{{Ext: extensionOf(p.name), Bytes: content}}
	if in.camera.IsErased != nil && in.camera.IsErased(members) {
		return leaveOut(errors.New("is a photograph that the server has erased, so delete it"))
	}

	read := record{stamp: p.stamp, content: keyOf(sha256.Sum256(content))}
	digest, _ := sample.SampleDigest(members) // an image's extension is a valid name
	if in.memory.known[read.content] || in.memory.known[keyOf(digest)] {
		in.Account.Repeated.add(p.name)
		in.memory.add(read)
		return nil
	}
	decoded, err := importing.DecodePhotograph(content)
	if err != nil {
		return leaveOut(err)
	}

	in.memory.add(read)
	site := in.deliveryOf(p.site)
	site.Taken++
	site.brightness = append(site.brightness, brightnessOf(decoded))
	return in.spool(p, content)
}

// extensionOf returns the name of the member that has an image file.
func extensionOf(name string) string {
	return strings.ToLower(name[strings.LastIndexByte(name, '.')+1:])
}

func (in *Intake) spool(p *photograph, content []byte) error {
	extension := extensionOf(p.name)
	file := filepath.Join(in.camera.spoolDir(), fmt.Sprintf("%016x.%s", p.stamp, extension))
	example := importing.Prepared{Name: p.exampleName(), Load: func() ([]loop.Member, error) {
		content, err := os.ReadFile(file)
		return []loop.Member{{Ext: extension, Bytes: content}}, err
	}}
	in.Examples = append(in.Examples, example)
	return os.WriteFile(file, content, 0o600)
}

// exampleName returns the photograph's path. A path that is no valid name keeps as much of its start as is valid, so that an
// erasure by folder finds it.
func (p *photograph) exampleName() string {
	if api.ValidExample(p.name) && len(p.name) <= maxNameBytes {
		return p.name
	}
	suffix := fmt.Sprintf("~%016x.%s", p.stamp, extensionOf(p.name))
	valid := strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return '?'
		}
		return r
	}, strings.ToValidUTF8(p.name, "?"))
	return humanize.Clip(valid, maxNameBytes-len(suffix)) + suffix
}

// finish completes the account and the state.
func (in *Intake) finish() {
	lists.SortBy(in.Examples, func(e importing.Prepared) string { return e.Name })
	in.Account.Taken = len(in.Examples)
	lists.SortByDescending(in.Account.LeftOut, func(o Omission) int { return o.Count }) // the text has room for only some reasons
	for _, site := range lists.SortedValues(in.deliveries) {
		if site.CapturedBy != "" {
			in.Account.Sites = append(in.Account.Sites, site.SiteCount)
		}
	}

	in.state.Seen = nil
	in.state.Account = &in.Account
	if in.state.Sites == nil {
		in.state.Sites = sites{}
	}
	if len(in.Examples) > 0 {
		in.state.Night = in.Account.Day
		in.state.Sites.update(in.Account.Day, in.deliveries)
	}
}

// MarkSeen keeps later nights from taking the same photographs.
func (in *Intake) MarkSeen() error {
	if err := in.memory.write(in.camera.memoryFile()); err != nil {
		return err
	}
	return project.WriteState(in.camera.stateFile(), in.state)
}

// Close deletes the copies that the examples load.
func (in *Intake) Close() error { return os.RemoveAll(in.camera.spoolDir()) }
