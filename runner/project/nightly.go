package project

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/goccy/go-yaml"

	"hone/dataset/files/labelstudio"
	"hone/dataset/files/trainingdata"
	"hone/gpuworker/program/placeholder"
	"hone/loop/keytag"
)

// FirstNightRounds is the number of rounds on a campaign's first night. A first round learns nothing.
const FirstNightRounds = 2

// NightlyKey is the key nightly.
type NightlyKey struct {
	Photographs string `json:"photographs" example:"/srv/camera" doc:"The camera's folder. It may have a folder for each day."`
	Samples     uint64 `json:"samples" default:"200" doc:"The new samples of each night."`
	Ask         int    `json:"ask" default:"5" doc:"The labels that a night asks for, on average. 0 asks for none."`
	LabelStudio string `json:"label_studio" example:"http://host/projects/7" doc:"The Label Studio project. Its token is in LABEL_STUDIO_API_KEY."`
	Encoder     string `json:"encoder" example:"facebook/dinov2-small" doc:"The teacher's image encoder: a Hugging Face name or a folder."`
	Model       string `json:"model" example:"best.pt" doc:"The file or folder in {results} that production needs."`
	Keep        int    `json:"keep" default:"90" doc:"The number of nights whose samples are trained on."`
	Approve     bool   `json:"approve" default:"false" doc:"Promotes a model only once a person has approved it."`
	OnPromotion string `json:"on_promotion" example:"./upload.sh {model}" doc:"A shell command that runs after each promotion and rollback."`

	Timeout time.Duration `json:"timeout" schema:"default: 22h" example:"60h" doc:"The time limit of a night, at least 1s."`
}

// defaultNightTimeout ends a night that hangs before the next one begins, and before the schedulers in deploy/ end it.
const defaultNightTimeout = 22 * time.Hour

// UnmarshalYAML reads the key with its defaults.
func (k *NightlyKey) UnmarshalYAML(text []byte) error {
	*k = keytag.Defaults[NightlyKey]()
	k.Timeout = defaultNightTimeout
	type fields NightlyKey // without this method
	return yaml.UnmarshalWithOptions(text, (*fields)(k), yaml.Strict())
}

// NightlyExample returns the line of hone.yaml with which a project begins its nightly loop.
func (p *Project) NightlyExample() string {
	if p.Script.Format == "jsonl" {
		return "nightly: {samples: 200, model: MODEL_FILE}"
	}
	if p.Script.Format == "imagefolder" {
		return "nightly: {photographs: CAMERA_FOLDER, samples: 200, ask: 5, encoder: facebook/dinov2-small, model: MODEL_FILE}"
	}
	return "nightly: {photographs: CAMERA_FOLDER, samples: 200, ask: 5, model: MODEL_FILE}"
}

// LoopName returns the name of the project's nightly loop. It leaves room for the suffixes of the loop's datasets.
func (p *Project) LoopName() string { return fmt.Sprintf("%.28s", p.BaseCampaign.Name) + loopSuffix }

const loopSuffix = "-nightly"

func (p *Project) onPromotion() string {
	if p.Nightly == nil {
		return ""
	}
	return p.Nightly.OnPromotion
}

// CheckNightly validates the keys nightly and predict.
func (p *Project) CheckNightly() error {
	const maxKeptNights = 9999
	k := p.Nightly
	switch {
	case k == nil:
		return fmt.Errorf("%s has no nightly loop: add this line, as docs/nightly.md explains:\n   %s",
			p.Path(p.SettingsFile.Name), p.NightlyExample())
	case !p.IsScript:
		return p.KeyErrorf("train: hone night needs a command with {data} and {results}; " +
			"for a job that follows the rounds itself, see docs/campaigns.md#every-night")
	case k.Model == "" || !filepath.IsLocal(k.Model) || filepath.Clean(k.Model) == ".":
		return p.KeyErrorf("nightly: model: name the file or folder within {results} that production needs, such as best.pt")
	case k.Samples < 2:
		return p.KeyErrorf("nightly: samples: write a number of at least 2")
	case k.Ask < 0 || k.Ask > trainingdata.MaxChosen:
		return p.KeyErrorf("nightly: ask: write a number of photographs from 0 to %d", trainingdata.MaxChosen)
	case k.Keep < 1 || k.Keep > maxKeptNights:
		return p.KeyErrorf("nightly: keep: write a number of nights from 1 to %d", maxKeptNights)
	case k.Timeout < time.Second:
		return p.KeyErrorf("nightly: timeout: write a time of at least 1s, such as 60h")
	case k.Photographs != "" && p.Script.Format == "jsonl":
		return p.KeyErrorf("nightly: photographs: the format jsonl has no images; remove this key")
	case k.Encoder != "" && (p.Script.Format != "imagefolder" || k.Photographs == "" || p.Predict == ""):
		return p.KeyErrorf("nightly: encoder: a teacher needs format: imagefolder, photographs and predict; " +
			"add these keys, or remove this one")
	}

	for _, name := range []string{"model", "images", "results"} {
		if p.Predict != "" && !placeholder.Parse(p.Predict).Passes(name) {
			return p.KeyErrorf("predict: the command needs {model}, {images} and {results}, and lacks {%s}", name)
		}
	}
	return p.checkLabelStudio()
}

func (p *Project) checkLabelStudio() error {
	k := p.Nightly
	if k.LabelStudio == "" {
		return nil
	}
	if _, err := labelstudio.ParseAddress(k.LabelStudio); err != nil {
		return p.KeyErrorf("nightly: label_studio: %v", err)
	}
	if k.Photographs == "" {
		return p.KeyErrorf("nightly: label_studio: there is nothing to label; add the key photographs, or remove this one")
	}
	return nil
}

// PredictDigest identifies the command predict, with its code.
func (s *Sources) PredictDigest() string {
	return DigestOfValues(readProgram(s.project.Predict, s.names()).text)
}
