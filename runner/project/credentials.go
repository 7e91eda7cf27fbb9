package project

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file recognises credentials, by their names and by their content.

var (
	// storeNames are those of the files and folders that tools create for credentials.
	storeNames = strings.Fields(`.netrc _netrc .pypirc .pgpass pgpass.conf .htpasswd .git-credentials .s3cfg .boto
		.databrickscfg .dockercfg .vault-token .comet.config rclone.conf kubeconfig *.kubeconfig kaggle.json .*_history
		.aws .ssh .azure .gnupg .kaggle .kube id_rsa* id_dsa* id_ecdsa* id_ed25519*`)
	// secretNames are those that a file without a secret may have too.
	secretNames = strings.Fields(`.env .env.* *.env .envrc .npmrc .my.cnf .secrets token.json token.pickle
		*.pem *.key *.token *.secret *.p12 *.pfx *.ppk *.jks *.keystore *.keytab *.kdbx *.tfvars *.tfstate*`)
	// secretPath matches configuration that is named after the credentials in it.
	secretPath = regexp.MustCompile(`(^|[/._-])` +
		`(credentials?|creds|secrets|client[_-]secret|service[_-]?account|api[_-]?keys?)` +
		`([._-][^/]*)?\.(json|ya?ml|toml|ini|cfg|conf|properties)$|(^|/)(\.docker/config\.json|\.?huggingface/token)$`)
	// likelySecretPath matches names that a generator's data or modules may have too.
	likelySecretPath = regexp.MustCompile(`^(secrets|credentials)/|` +
		`(^|[/._-])(credentials|secrets?|token|cookies|passwords?|(api|access)[_-]?keys?)(\.(txt|csv|json|ya?ml))?$`)
	// secretsInHome are where tools keep the user's credentials.
	secretsInHome = strings.Fields(`.ssh .aws/credentials .netrc .pgpass .pypirc .git-credentials .kaggle/kaggle.json
		.kube/config .docker/config.json .cache/huggingface/token .config/gcloud/application_default_credentials.json`)

	// keyFormats match private keys, and the tokens of common services. Each begins with a literal, for a fast search.
	keyFormats = lists.Map([]string{
		`-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----(\s|\\[rn])+[\w+/]`,
		`"type"\s*:\s*"(service_account|authorized_user)"`,
		`aws_secret_access_key *= *[\w+/]{40}\b`,
		`AKIA[A-Z2-7]{16}\b`,
		`AIza[\w-]{35}\b`,
		`gh[pousr]_[[:alnum:]]{36}\b`,
		`github_pat_\w{50}`,
		`glpat-[\w-]{20}`,
		`hf_[[:alnum:]]{34}\b`,
		`hone1_[\w-]{40}`,
		`sk-((proj|ant|svcacct)-[\w-]{32}|[[:alnum:]]{32})`,
		`xox[bpa]-\d+-[\w-]{10}`,
	}, regexp.MustCompile)
	// literalSecret matches code or a notebook that assigns a secret.
	literalSecret = regexp.MustCompile(`(?im)(password|secret|(api|access|secret)_?key|(api|access|auth|hf)_?token)` +
		`( *= *\\?["'][^\s"'$\\{]{8}|=[\w+/-]{16,}$)`)
	// password matches a setting or a URL with a literal password.
	password = regexp.MustCompile(`(?im)(password|passwd|secret|(api|access|secret|private)[_-]?key|` +
		`(api|access|auth|refresh|hf)[_-]?token)["']? *[:=] *["']?[\w+/!@#%.=-]{6,}(["']|\s*$)|` +
		`://[\w.-]+:[^\s@/${]{4,}@|^machine \S+\s+login \S+\s+password `)

	// These match what may be a secret in a file whose name suggests one: a setting that is named after a secret, a
	// content of a single word, and a word that is long enough for a key.
	secretSetting = regexp.MustCompile(`(?i)(pass(word|wd|phrase)?|pwd?|secret|token|(api|[_-])key|auth|credentials?)` +
		`s?([_-]?(\d+|id|key|value|hash|base64))?["']?[ \t]*[:=][ \t\[]*["']?[^\s"'{\[,}\]]{4}`)
	singleWord = regexp.MustCompile(`^\s*[^\s=:,]+=*\s*$`)
	longWord   = regexp.MustCompile(`[[:alnum:]+]{16,}|[[:xdigit:]-]{36}`)
)

// isSecret reports whether a path is that of a credential.
func isSecret(name string) bool {
	isConfiguration := !IsImageFile(name) && secretPath.MatchString(strings.ToLower(name))
	return isConfiguration || hasPart(name, secretNames) || isCredentialStore(name)
}

// isCredentialStore reports whether a path proves that its file is a credential.
func isCredentialStore(name string) bool {
	tokenFile := os.Getenv("HONE_TOKEN_FILE")
	isToken := filepath.Base(tokenFile) == filepath.Base(name) && resolve(tokenFile) == resolve(name)
	return isToken || hasPart(name, storeNames)
}

// hasPart reports whether a pattern matches the name of a file, or of one of its folders.
func hasPart(name string, patterns []string) bool {
	return slices.ContainsFunc(strings.Split(strings.ToLower(name), "/"), func(part string) bool {
		return matchesAny(part, patterns)
	})
}

// showsNoSecret reports whether a file with a credential's name is an image, or a text in which nothing resembles a
// secret. The name is evidence already, so this is stricter than the search of other files.
func showsNoSecret(name string) bool {
	info, err := os.Stat(name)
	if err != nil || isCredentialStore(name) || isCredentialStore(resolve(name)) {
		return false
	}
	text := leadingText(name)
	if int64(len(text)) < info.Size() {
		return IsImageFile(name)
	}

	isRandom := func(word []byte) bool { return bytes.ContainsAny(word, "0123456789") && letters.Match(word) }
	return !hasKey(text) && !password.Match(text) && !secretSetting.Match(text) && !singleWord.Match(text) &&
		!slices.ContainsFunc(longWord.FindAll(text, -1), isRandom)
}

// hasSuspectName reports whether a path suggests a credential.
func hasSuspectName(name string) bool {
	isOther := hasExtension(name, codeExtensions) || hasExtension(name, imageExtensions)
	return !isOther && likelySecretPath.MatchString(strings.ToLower(name))
}

// secretsOfUser returns the usual places of credentials outside a project, so that their copies can be recognised.
func secretsOfUser() []string {
	variables := []string{"HONE_TOKEN_FILE", "GOOGLE_APPLICATION_CREDENTIALS", "AWS_SHARED_CREDENTIALS_FILE", "KUBECONFIG"}
	inHome := lists.Map(secretsInHome, func(name string) string { return filepath.Join(os.Getenv("HOME"), name) })
	return append(inHome, lists.Map(variables, os.Getenv)...)
}

// hasKey reports whether a text has a private key or a token.
func hasKey(text []byte) bool {
	for _, format := range keyFormats {
		for _, match := range format.FindAllIndex(text, -1) {
			isWithinWord := match[0] > 0 && word.Match(text[match[0]-1:match[0]])
			if !isWithinWord {
				return true
			}
		}
	}
	return false
}

// hasPassword reports whether a short text sets a password.
func hasPassword(text []byte) bool {
	const maxBytes = 8 << 10
	return len(text) <= maxBytes && password.Match(text)
}

// assignsSecret reports whether a program or a notebook has a literal secret near its start.
func assignsSecret(name string, text []byte) bool {
	const maxBytes = 8 << 10
	isProgram := hasExtension(name, codeExtensions) || filepath.Ext(name) == ".ipynb"
	return isProgram && literalSecret.Match(lists.Head(text, maxBytes))
}

// leadingText returns up to 1 MiB of a file, or nothing if it is binary or cannot be read.
func leadingText(name string) []byte {
	file, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer file.Close()

	head, _ := io.ReadAll(io.LimitReader(file, 512))
	if bytes.IndexByte(head, 0) >= 0 {
		return nil
	}
	rest, _ := io.ReadAll(io.LimitReader(file, 1<<20))
	return append(head, rest...)
}
