package project

import (
	"errors"
	"fmt"

	"github.com/goccy/go-yaml"

	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/dataset/media/annotation"
)

// MasksKey is the key masks: a pattern for the real masks, alone or in a map with these fields.
type MasksKey struct {
	Files  string `json:"files" example:"'*_gt.png'" doc:"The masks among the real images. The * stands for the name of the mask's image."`
	Images string `json:"images" example:"'*_photo.jpg'" doc:"Their images, if those have further words. Both * stand for the same text."`
	Values any    `json:"values" schema:"type: [string, object]" doc:"binary, classes, instances, or a mapping such as {1: iris, 2: pupil}."`
}

// UnmarshalYAML reads either form of the key.
func (k *MasksKey) UnmarshalYAML(text []byte) error {
	if yaml.Unmarshal(text, &k.Files) == nil {
		return nil
	}

	type fields MasksKey // without this method
	return yaml.UnmarshalWithOptions(text, (*fields)(k), yaml.Strict())
}

// readMasks validates the key masks, and sets Masks.
func (p *Project) readMasks() (err error) {
	k := p.MasksKey
	if k == nil {
		return nil
	}
	if k.Files == "" && k.Images != "" {
		return errors.New("images: also name the masks, as in files: '*_gt.png'")
	}

	p.Masks = realdata.Masks{MaskPatterns: folder.MaskPatterns{Files: k.Files, Images: k.Images}}
	if err := p.Masks.Check(); err != nil {
		return err
	}
	if maskKinds[k.Files] {
		return fmt.Errorf("write masks: {values: %s}", k.Files)
	}
	p.Masks.MaskMeaning, err = parseMeaning(k.Values)
	if err != nil {
		return fmt.Errorf("values: %w", err)
	}
	return nil
}

var maskKinds = map[string]bool{annotation.Binary: true, annotation.Classes: true, annotation.Instances: true}

func parseMeaning(values any) (annotation.MaskMeaning, error) {
	if kind, isText := values.(string); values == nil || (isText && maskKinds[kind]) {
		return annotation.MaskMeaning{Kind: kind}, nil
	}
	classes, _ := values.(map[string]any)
	if len(classes) == 0 {
		return annotation.MaskMeaning{}, errors.New(
			"write binary, classes, instances, or a mapping such as {1: iris, 2: pupil}")
	}

	meaning := annotation.MaskMeaning{Kind: annotation.Classes, Names: map[annotation.MaskValue]string{}}
	for text, class := range classes {
		value, err := annotation.ParseMaskValue(text)
		if err != nil {
			return meaning, err
		}
		name, _ := class.(string)
		if name == "" {
			return meaning, fmt.Errorf("%s: write a class in quotes, or %s or %s",
				text, annotation.Background, annotation.Ignored)
		}
		meaning.Names[value] = name
	}
	return meaning, nil
}
