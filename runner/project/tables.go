package project

import (
	"path/filepath"
	"regexp"
	"strings"

	"hone/internal/lists"
)

// This file keeps tables and documents, which may be about people, from a fleet unless the generator names them.

var (
	tableExtensions = strings.Fields(`.csv .tsv .tab .psv .jsonl .ndjson .parquet .arrow .feather .orc .avro
		.xls .xlsx .xlsm .xlsb .ods .numbers .db .db3 .sqlite .sqlite3 .duckdb .mdb .accdb .dbf .sql
		.dta .sav .sas7bdat .xpt .rds .rdata .arff`)
	documentExtensions = strings.Fields(`.txt .md .rst .rtf .pdf .doc .docx .odt .pages .ppt .pptx .odp .epub .ipynb
		.eml .msg .mbox .vcf .hl7`)
	compression = regexp.MustCompile(`\.(gz|bz2|xz|zst|zip)$`)
	// listOfRecords matches the start of a JSON file that is a table.
	listOfRecords = regexp.MustCompile(`^\s*\[\s*\{`)
)

func isTableOrDocument(name string) bool {
	plain := compression.ReplaceAllString(name, "")
	if hasExtension(plain, tableExtensions) || hasExtension(plain, documentExtensions) {
		return !isDescription(name)
	}
	return hasExtension(name, []string{".json"}) && listOfRecords.Match(headOf(name))
}

// findOutrightNames sets namedPaths and namedWords.
func (s *selector) findOutrightNames() {
	generator := s.generator.withIndirectPaths()
	generator.commands = s.generator.commands
	s.namedPaths = lists.Set(generator.explicitPaths())
	s.namedWords = lists.Set(lists.Map(pathCandidatesOf(generator.text).words, filepath.Base))
}

// isNamedOutright reports whether the generator has a file's name, its folder, or a pattern that matches its path. A
// pattern for another folder's files of that type does not count, nor does a variable that is named like its folder.
func (s *selector) isNamedOutright(name string) bool {
	return s.namedPaths.covers(name) || s.namedWords[filepath.Base(name)]
}
