#!/bin/sh
# A generator for Hone in shell and awk: small noisy greyscale images, which are dark if a factor
# "light" is "low" and bright otherwise. It runs with any space:
#
#     hone work --generator-cmd grey="sh examples/programs/generator.sh"
#     hone generator check sh examples/programs/generator.sh
#
# docs/generators.md describes the protocol. Hone writes one message per line, with the keys in the
# documented order, so that awk can find them.
export LC_ALL=C

make='
{
	match($0, /"dir":"[^"]*"/)
	dir = substr($0, RSTART + 7, RLENGTH - 8)
	n = split($0, part, /[{]"index":/)
	for (i = 2; i <= n; i++) {
		number = part[i] + 0
		match(part[i], /"seed":"[0-9]*"/)
		seed = substr(part[i], RSTART + 8, RLENGTH - 9)
		from = index(part[i], "\"scenario\":") + 11
		scenario = substr(part[i], from, index(part[i], ",\"levels\":{") - from)
		draw(dir "/" number ".pgm", seed, scenario ~ /"light":"low"/ ? 60 : 200)
		print scenario > (dir "/" number ".json")
		close(dir "/" number ".json")
		printf "{\"type\":\"sample\",\"index\":%.0f,\"files\":{\"image.pgm\":\"%.0f.pgm\",\"label.json\":\"%.0f.json\"}}\n", number, number, number
	}
	printf "{\"type\":\"done\",\"samples\":%d}\n", n - 1
}

# All randomness in a sample comes from its own seed. This is a linear congruential generator; it
# reads the seed in pieces, because awk cannot represent 64 bits.
function draw(file, seed, brightness,    i, x) {
	x = 1
	for (i = 1; i <= length(seed); i += 6) x = (x * 1103 + substr(seed, i, 6)) % 2147483647
	printf "P2\n16 16\n255" > file
	for (i = 0; i < 256; i++) {
		x = (x * 48271) % 2147483647
		printf "%s%d", i % 16 ? " " : "\n", brightness + x % 40 - 20 > file
	}
	print "" > file
	close(file)
}'

while IFS= read -r line; do
	case $line in
	'{"type":"describe"'*)
		echo '{"type":"description","protocol":1,"version":"1","outputs":["image.pgm","label.json"],"deterministic":true}'
		;;
	'{"type":"unit"'*)
		printf '%s\n' "$line" | awk "$make" || echo '{"type":"failed","error":"awk failed"}'
		;;
	esac
done
