package runner

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/image/bmp"

	"hone/api"
	"hone/dataset/files/importing"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/runner/night/files"
)

// testCamera is a camera's folder in which all photographs differ.
type testCamera struct {
	files.Camera
	t          *testing.T
	count      uint32
	brightness byte
}

func newTestCamera(t *testing.T) *testCamera {
	return &testCamera{Camera: files.Camera{Dir: t.TempDir(), StateDir: t.TempDir()}, t: t, brightness: 200}
}

func (c *testCamera) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *testCamera) path(name string) string { return filepath.Join(c.Dir, name) }

// image returns a new PNG file, or a BMP file. All of the latter have one size.
func (c *testCamera) image(name string) string {
	c.count++
	picture := image.NewGray(image.Rect(0, 0, 8, 8))
	copy(picture.Pix, bytes.Repeat([]byte{c.brightness}, len(picture.Pix)))
	binary.BigEndian.PutUint32(picture.Pix, c.count)

	var encoded bytes.Buffer
	if strings.HasSuffix(name, ".bmp") {
		c.check(bmp.Encode(&encoded, picture))
	} else {
		c.check((&png.Encoder{CompressionLevel: png.NoCompression}).Encode(&encoded, picture))
	}
	return encoded.String()
}

// write writes photographs whose last change is at noon of a day.
func (c *testCamera) write(day string, names ...string) {
	for _, name := range names {
		writeFiles(c.t, c.Dir, map[string]string{name: c.image(name)})
	}
	c.touch(day, names...)
}

func (c *testCamera) touch(day string, names ...string) {
	noon, err := time.ParseInLocation(time.DateTime, day+" 12:00:00", time.Local)
	c.check(err)
	for _, name := range names {
		c.check(os.Chtimes(c.path(name), noon, noon))
	}
}

func numberedFiles(pattern string, count int) []string {
	return lists.Tabulate(count, func(i int) string { return fmt.Sprintf(pattern, i) })
}

// play returns the names of the photographs that a night takes, and its account.
func (c *testCamera) play(day string) ([]string, *files.Account) {
	c.t.Helper()
	intake, err := c.Read(c.t.Context(), day)
	c.check(err)
	c.check(intake.MarkSeen())
	c.check(intake.Close())
	return lists.Map(intake.Examples, func(e importing.Prepared) string { return e.Name }), c.Account(day)
}

// expect plays a night, checks which photographs it takes, and returns what it says.
func (c *testCamera) expect(day string, want ...string) string {
	c.t.Helper()
	got, account := c.play(day)
	notes, warnings := account.Describe("camera")
	said := strings.Join(slices.Concat(notes, warnings), " ")
	if !slices.Equal(got, want) {
		c.t.Errorf("the night of %s takes %q, want %q. It says: %s", day, got, want, said)
	}
	return said
}

func requireSaid(t *testing.T, said string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(said, part) {
			t.Errorf("%q is missing from: %s", part, said)
		}
	}
}

func TestANightTakesEachWholePhotographOnce(t *testing.T) {
	c := newTestCamera(t)
	c.write("2026-01-01", "2024-01-01/old.png", "2025/03/01/a.PNG", "IMG_20250301_0800.png", "2025-03-02/b.png",
		"2025-03-01/.hidden.png", "#recycle/2025-03-01/c.png", "2025-03-01/Thumbs.db")
	writeFiles(t, c.Dir, map[string]string{"2025-03-02/half.png": c.image("")[:40], "20250303/clip.mp4": "film"})

	requireSaid(t, c.expect("2025-03-01", "2025/03/01/a.PNG", "IMG_20250301_0800.png"),
		"1 photograph from before 2025-02-23", "3 files from after 2025-03-01")
	requireSaid(t, c.expect("2025-03-02", "2025-03-02/b.png"), "2025-03-02/half.png of camera, which is truncated")

	c.write("2026-01-01", "2025-03-02/half.png", "latest.png")
	requireSaid(t, c.expect("2025-03-03", "2025-03-02/half.png"), "clip.mp4", "ffmpeg")
	for day, want := range map[string]bool{"2025-03-02": false, "2025-03-03": true, "2025-03-04": false} {
		if c.HasImported(day) != want {
			t.Errorf("HasImported(%s) is not %v", day, want)
		}
	}
	c.expect("2026-01-01", "latest.png")
	c.expect("2026-01-01")
}

func TestADateComesFromAPathOnlyWhereItIsCertain(t *testing.T) {
	const ownDay, dayInPath = "2025-06-20", "2025-06-14"
	for want, names := range map[string][]string{
		dayInPath: {
			"2025-06-14/1.png", "2025/06/14/1.png", "2025-06/14/1.png", "20250614/08/1.png", "a_2025.06.14T08.15.png",
			"20250614081500123.png", "08-15-00_2025-06-14.png", "south_2024-03-12/2025-06-14/1.png", "1/2/2025-06-14/1.png",
			"2025-06-14/2025-06-14_1.png", "2025-06-14/19700101_1.png",
		},
		ownDay: {
			"14-06-2025_06.15.00.png", "14_06_2025_06_15_00.png", "06-14-2025/06/15/1.png", "14062025_0615.png",
			"14Jun2025_06.15.png",
			"south_2025-06-14/1.png", "2025-06-14/IMG_20250613.png", "1749888000000.png", "frame_20251399.png",
			"2099-01-01/1.png", "1970-01-01/1.png", "IMG_20000101_0001.png",
		},
	} {
		for _, name := range names {
			c := newTestCamera(t)
			c.write(ownDay, name)
			first, _ := time.Parse(time.DateOnly, want)

			_, account := c.play("2025-12-31")

			if account.Taken != 1 || account.FirstDay != first.AddDate(0, 0, -6).Format(time.DateOnly) {
				t.Errorf("%s is not of %s: %+v", name, want, account)
			}
		}
	}
}

func TestAWrongDateBlocksNothing(t *testing.T) {
	c := newTestCamera(t)
	c.write("2025-03-01", numberedFiles("2025-03-01/%d.png", 4)...)
	c.write("2025-06-01", "logo.png")
	c.write("2099-01-01", "future.png")
	c.write("1970-01-02", "unset.png")
	c.expect("2025-06-01", append(numberedFiles("2025-03-01/%d.png", 4), "future.png", "logo.png", "unset.png")...)

	// Old names beside recent ones are an archive. Alone, they are those of a clock that was reset.
	c.write("2025-06-02", "2025-06-02/a.png", "2021-01-01/a.png", "archive/2021-01-01/a.png")
	requireSaid(t, c.expect("2025-06-02", "2025-06-02/a.png"), "2 photographs from before")
	c.expect("2025-06-03")
	c.write("2025-06-04", "2021-01-01/b.png")
	c.expect("2025-06-04", "2021-01-01/b.png")

	c.write("2026-12-01", "2026-12-01/a.png")
	c.expect("2026-12-01", "2026-12-01/a.png")
	c.write("2025-06-05", "2025-06-05/a.png")
	c.expect("2025-06-05", "2025-06-05/a.png")
}

func TestAnAbsentMountAMoveOrARestoreRepeatsNothing(t *testing.T) {
	c := newTestCamera(t)
	names := numberedFiles("new/%d.png", files.MaxPhotographs+20)
	c.write("2025-06-01", names...)
	c.write("2025-01-01", "new/old.png")
	names = append(names, "new/old.png")
	if _, a := c.play("2025-06-01"); a.Taken != files.MaxPhotographs || a.SampledOut != 20 || a.Old.Count != 1 {
		t.Fatalf("%+v", a)
	}

	share := filepath.Join(t.TempDir(), "share")
	c.check(os.Rename(c.Dir, share))
	requireSaid(t, c.expect("2025-06-02"), "cannot be read")
	c.check(os.Mkdir(c.Dir, 0o755))
	requireSaid(t, c.expect("2025-06-03"), "is empty")
	c.check(os.Remove(c.Dir))
	c.check(os.Rename(share, c.Dir))
	if _, a := c.play("2025-06-04"); a.Taken != 0 || a.Earlier != len(names) {
		t.Errorf("after the mount has returned: %+v", a)
	}

	c.touch("2025-06-05", names...)
	requireSaid(t, c.expect("2025-06-05"), "521 photographs that a night has seen")
	c.check(os.Rename(c.path("new"), c.path("archive")))
	requireSaid(t, c.expect("2025-06-06"), "521 photographs that a night has seen")
}

func TestACameraMayOverwriteItsFiles(t *testing.T) {
	c := newTestCamera(t)
	for _, day := range []string{"2025-06-01", "2025-06-02"} {
		c.write(day, "latest.bmp", "latest.png")
		c.expect(day, "latest.bmp", "latest.png")
	}

	c.write("2025-06-03", "latest.png")
	want, _ := os.ReadFile(c.path("latest.png"))
	intake, err := c.Read(t.Context(), "2025-06-03")
	c.check(err)
	c.check(os.Remove(c.path("latest.png")))
	if members, err := intake.Examples[0].Load(); err != nil || !bytes.Equal(members[0].Bytes, want) {
		t.Errorf("the import does not get the file that the night has checked: %v", err)
	}
}

func TestNoFileStopsANightOrIsLostInSilence(t *testing.T) {
	const day = "2025-06-01"
	c := newTestCamera(t)
	other := newTestCamera(t)
	other.count = 1000
	other.write(day, "1.png")
	c.write(day, "a/1.png", "caf\xe9/1.png", "png.jpg", "1.png.filepart", "phone.heic")

	large := []byte(c.image(".bmp"))
	binary.LittleEndian.PutUint32(large[18:], 8160)
	binary.LittleEndian.PutUint32(large[22:], 6144)
	writeFiles(t, c.Dir, map[string]string{
		"large.bmp": string(large), "empty.jpg": "", "text.jpg": "<html>",
		"heic.jpg": "\x00\x00\x00\x08ftyp\x00\x00\x00\x09mdatx",
	})
	c.check(syscall.Mkfifo(c.path("live.jpg"), 0o644))
	c.touch(day, "large.bmp", "empty.jpg", "text.jpg", "heic.jpg", "live.jpg")
	for name, target := range map[string]string{"south": other.Dir, "again": "a", "a/cycle": "..", "up": "..", "dead": "absent"} {
		c.check(os.Symlink(target, c.path(name)))
	}
	c.check(os.Symlink(c.Dir, other.path("back")))

	taken, account := c.play(day)

	if len(taken) != 4 || !slices.Contains(taken, "south/1.png") || !slices.Contains(taken, "a/1.png") {
		t.Errorf("the night takes %q", taken)
	}
	if !slices.ContainsFunc(taken, func(name string) bool { return strings.HasPrefix(name, "caf?/1.png~") }) {
		t.Errorf("no name of %q keeps the folder that is not UTF-8", taken)
	}
	want := map[string]string{
		"large.bmp": "over 33 megapixels", "empty.jpg": "is empty", "text.jpg": "is not an image", "heic.jpg": "another format",
		"live.jpg": "not a regular file", "up": "above", "dead": "dead link", "1.png.filepart": "transfer", "phone.heic": "HEIC",
	}
	for _, omission := range account.LeftOut {
		requireSaid(t, omission.Reason, want[omission.Files[0]])
	}
	if len(account.LeftOut) != len(want) {
		t.Errorf("left out: %+v", account.LeftOut)
	}
}

func TestTheStateOfAnEarlierReleaseKeepsWorking(t *testing.T) {
	c := newTestCamera(t)
	c.write("2025-06-01", "seen.png", "moved.png", "new.png")
	file := filetree.StampAt(c.path("seen.png"))
	stamp := sha256.Sum256(fmt.Appendf(nil, "seen.png/%d %d", file.Size, file.Modified))
	writeFiles(t, c.StateDir, map[string]string{
		"camera.json": fmt.Sprintf(`{"Night":"2025-06-01","Newest":"2025-06-01","Seen":["%.8x"]}`, stamp),
	})
	c.Imported = func() ([]loop.Digest, error) {
		content, _ := os.ReadFile(c.path("moved.png"))
		digest, err := sample.SampleDigest([]loop.Member{{Ext: "png", Bytes: content}})
		return []loop.Digest{digest}, err
	}

	if !c.HasImported("2025-06-01") {
		t.Error("the last night is forgotten")
	}
	c.expect("2025-06-02", "new.png")
	c.expect("2025-06-03")
}

func TestTheMemoryOfAbsentFilesIsBounded(t *testing.T) {
	const recordBytes = 32
	c := newTestCamera(t)
	writeFiles(t, c.StateDir, map[string]string{"camera.seen": strings.Repeat("x", 100_010*recordBytes)})
	c.write("2025-06-01", "a.png")

	c.expect("2025-06-01", "a.png")

	if size := filetree.StampAt(filepath.Join(c.StateDir, "camera.seen")).Size; size != 100_001*recordBytes {
		t.Errorf("the memory has %d records", size/recordBytes)
	}
}

func TestAnOldDaysFolderIsListedOnlyAfterAChange(t *testing.T) {
	c := newTestCamera(t)
	c.write("2025-06-01", "2025-01-01/a.png", "2025-06-01/a.png")
	c.expect("2025-06-01", "2025-06-01/a.png")
	c.expect("2025-06-02")

	c.touch("2025-01-02", "2025-01-01/a.png")
	if _, a := c.play("2025-06-03"); a.Earlier != 2 {
		t.Errorf("the folder was listed, or its file is not counted: %+v", a)
	}
	c.write("2025-01-01", "2025-01-01/late.png")
	c.touch("2025-06-04", "2025-01-01")
	requireSaid(t, c.expect("2025-06-04"), "2025-01-01/late.png")
}

func TestAFolderNamesASite(t *testing.T) {
	for dir, want := range map[string]string{
		"north": "north", "north/2025-06-01": "north", "2025-06-01/north": "north", "2025/06/01/north/08": "north",
		"plant/line1/20250601/08": "plant/line1", "north/ok": "north", "north_2025-06-01": "north", "14-06-2025/north": "north",
		"7/2025-06-01": "7", "2025-06-01/101": "101", "192.168.1.20/2025-06-01": "192.168.1.20", "mayfield": "mayfield",
		"2025-06-01": "", "2025-06-01/08": "", "14.06.2025": "", "2025/June/1": "", "2025-06-01_08-15-00": "", ".": "",
		"south/date=2025-06-01": "south", "Jun 1, 2025": "", "site=south/2025-06-01": "site=south",
	} {
		c := newTestCamera(t)
		c.write("2025-06-01", dir+"/1.png")

		_, account := c.play("2025-06-01")

		got := strings.Join(lists.Map(account.Sites, func(s files.SiteCount) string { return s.CapturedBy }), ",")
		if got != want || account.Taken != 1 {
			t.Errorf("%s has the site %q, want %q", dir, got, want)
		}
	}
}

func TestTheSamplingStarvesNoSite(t *testing.T) {
	c := newTestCamera(t)
	c.write("2025-06-01", append(numberedFiles("large/%d.png", 1000), numberedFiles("small/%d.png", 20)...)...)

	_, account := c.play("2025-06-01")

	want := []files.SiteCount{{CapturedBy: "large", Taken: 480, SampledOut: 520}, {CapturedBy: "small", Taken: 20}}
	if !slices.Equal(account.Sites, want) {
		t.Errorf("got %+v", account.Sites)
	}
}

func TestASiteIsDarkAfterThreeNightsWithoutPhotographsOrLight(t *testing.T) {
	silent := api.DarkSite{CapturedBy: "south", Since: "2025-06-03"}
	dim := api.DarkSite{CapturedBy: "west", Since: "2025-06-03", IsDim: true}
	c := newTestCamera(t)
	for night := 1; night <= 6; night++ {
		day := fmt.Sprintf("2025-06-%02d", night)
		c.brightness = 200
		c.write(day, "north/"+day+"/1.png", fmt.Sprintf("lot-%d/%s/1.png", (night+1)/2, day))
		if night < 3 || night == 6 {
			c.write(day, "south/"+day+"/1.png")
		} else {
			c.brightness = 60
		}
		c.write(day, "west/"+day+"/1.png")

		c.play(day)

		want := map[int][]api.DarkSite{5: {silent, dim}}[night]
		if got := c.DarkSites(); !slices.Equal(got, want) {
			t.Errorf("%s: got %+v, want %+v", day, got, want)
		}
	}
}
