package project

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/internal/activity"
	"hone/internal/lists"
)

var (
	modelExtensions = strings.Fields(
		`.pt .pth .ckpt .safetensors .keras .onnx .pb .tflite .gguf .joblib .pdparams .ubj .cbm`)
	// checkpointExtensions adds the formats that hold either models or data.
	checkpointExtensions = append(
		strings.Fields(`.h5 .hdf5 .bin .pkl .pickle .sav .npz .npy .msgpack .rds .jld2 .mat .zip`), modelExtensions...)
	// pickleExtensions are those in which scikit-learn's models are saved. dataName matches the files that hold data.
	pickleExtensions = strings.Fields(`.pkl .pickle .sav`)
	dataName         = regexp.MustCompile(`(?i)data|image|embedding|vocab|label|split|index|stats|test|val`)
	// downloadName matches the names of common pretrained weights, and of caches.
	downloadName = regexp.MustCompile(
		`(?i)pretrained|cache|features|(^|/)(yolo|rtdetr|vgg|vit|dino|convnext|(res|dense|mobile|efficient)net)[^/]*$`)
	// checkpointWord matches a path that suggests a trained model, in any format.
	checkpointWord = regexp.MustCompile(`(?i)model|checkpoint|ckpt|weights|tuned|classifier|regressor|` +
		`(\b|_)(best|last|latest|final|trained|clf|xgb|lgbm?)(\b|_)`)
	// stepNumber matches what tells the checkpoints of one training apart, and jobWord what may tell trainings apart.
	stepNumber = regexp.MustCompile(`(?i)(epoch|step|iter|checkpoint|loss|acc)[-_=]?[\d.]+`)
	jobWord    = regexp.MustCompile(`[[:alnum:]]*\d[[:alnum:]]*`)
)

// hasCheckpointWord looks at a file's name and that of its folder.
func hasCheckpointWord(name string) bool {
	return checkpointWord.MatchString(filepath.Base(filepath.Dir(name)) + "/" + filepath.Base(name))
}

func isCheckpoint(name string) bool {
	isOther := isCode(name) || hasExtension(name, imageExtensions)
	return hasExtension(name, checkpointExtensions) || (hasCheckpointWord(name) && !isOther)
}

// Checkpoints finds the models that training jobs share, because they save them outside {results} under the same name.
//
// A file does not tell which process wrote it. So checkpoints looks at the files whenever a job begins or ends. A file
// is shared if no single job was running at all its changes, or if there are fewer files of its kind than jobs.
type Checkpoints struct {
	project  *Project
	training *programText
	files    map[string]*checkpoint
	running  []string // campaigns
	started  []string
	// finished counts the jobs that have run from their start to their end.
	finished      int
	ranInParallel bool
}

type checkpoint struct {
	Stamp
	isWritten bool // during a job of this run
	// writers are the campaigns whose job may have made all versions of the file.
	writers []string
}

// WatchCheckpoints watches the project, and the paths elsewhere that its training job names.
func WatchCheckpoints(s *Sources) *Checkpoints {
	return &Checkpoints{
		project:  s.project,
		training: readProgram(s.project.Train, s.names()),
		files:    map[string]*checkpoint{},
	}
}

// scan attributes the changes since the last call to the running jobs.
func (c *Checkpoints) scan() {
	defer activity.Begin("Looking for checkpoints")()

	files := c.project.listFilesExcept(c.project.ignoresData)
	for _, path := range c.training.paths() {
		if !filepath.IsLocal(path) {
			addFiles(files, path, c.project.ignoresData, map[string]bool{})
		}
	}

	// The folders of loggers count as scratch, but Lightning saves its checkpoints there.
	for _, pattern := range []string{"lightning_logs/*/*.ckpt", "lightning_logs/*/*/*.ckpt"} {
		names, _ := filepath.Glob(pattern) // the pattern is valid
		for _, name := range names {
			addFiles(files, name, func(name string) bool { return matchesAny(name, c.project.Ignore) }, map[string]bool{})
		}
	}

	besideResults, _ := filepath.Glob(ResultsDir("*")) // the pattern is valid
	for _, name := range besideResults {
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
			files[name] = info
		}
	}

	for name, info := range files {
		file := c.files[name]
		if !isCheckpoint(name) || isOwnStream(info) || (file != nil && file.Stamp == stampOf(info)) {
			continue
		}
		writers := lists.Filter(c.running, func(campaign string) bool {
			return file == nil || slices.Contains(file.writers, campaign)
		})
		c.files[name] = &checkpoint{Stamp: stampOf(info), isWritten: len(c.running) > 0, writers: writers}
	}
}

// Begin notes the start of a job. One that resumes may overwrite the files that are named after it.
func (c *Checkpoints) Begin(j Job) {
	c.scan()
	c.running = append(c.running, j.Campaign)
	c.ranInParallel = c.ranInParallel || len(c.running) > 1

	campaigns := append(lists.SortedKeys(j.Corrects), j.Campaign)
	c.started = append(c.started, campaigns...)
	for name, file := range c.files {
		hasCampaign := slices.ContainsFunc(campaigns, func(campaign string) bool {
			return strings.Contains(name, campaign)
		})
		hasArmAndSeed := strings.Contains(name, j.Arm) && strings.Contains(name, j.Seed)
		if j.Resumes && !file.isWritten && (hasArmAndSeed || hasCampaign) {
			file.writers = append(file.writers, j.Campaign)
		}
	}
}

// End notes the end of a job, and names a checkpoint that is shared, if any.
func (c *Checkpoints) End(j Job, succeeded bool) (shared string) {
	c.scan()
	c.running = slices.DeleteFunc(c.running, func(campaign string) bool { return campaign == j.Campaign })
	if succeeded && !j.Resumes {
		c.finished++
	}

	// Files are of one kind if they have the same name in different folders, or differ only in numbers and arms.
	written := lists.Filter(lists.SortedKeys(c.files), func(name string) bool { return c.files[name].isWritten })
	withoutStep := func(name string) string { return stepNumber.ReplaceAllString(name, "") }
	kindOf := func(name string) string {
		return jobWord.ReplaceAllString(c.project.withoutArms(filepath.Base(name)), "")
	}
	counts := map[string]int{}
	for name := range lists.Set(lists.Map(written, withoutStep)) {
		counts[kindOf(name)]++
	}

	shared, _ = lists.First(written, func(name string) bool {
		hasCampaign := slices.ContainsFunc(c.started, func(campaign string) bool {
			return strings.Contains(name, campaign)
		})
		isLacking := !hasCampaign && counts[kindOf(withoutStep(name))] < c.finished
		// A file that only one of consecutive jobs writes may be a download or a cache.
		isPickledModel := hasExtension(name, pickleExtensions) && !dataName.MatchString(name)
		isModel := hasExtension(name, modelExtensions) || isPickledModel || hasCheckpointWord(name)
		isDownload := downloadName.MatchString(name) && !checkpointWord.MatchString(filepath.Base(name))
		return len(c.files[name].writers) == 0 || (isLacking && (c.ranInParallel || (isModel && !isDownload)))
	})
	return shared
}

// SharedCheckpointWarning returns the warning about a result of [Checkpoints.End].
func SharedCheckpointWarning(name string) string {
	return fmt.Sprintf("Several trainings use the same file %s. One may have overwritten, continued or tested "+
		"another's model, which would make the verdict wrong. Save checkpoints in {results}, or put $HONE_CAMPAIGN in "+
		"their names. If the file is no checkpoint, list it under ignore in hone.yaml.", name)
}
