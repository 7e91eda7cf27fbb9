# The command generators that the next release records: see TestReleasedBehaviour.
- name: draws
  space: |-
    {name: draws, factors: [{name: text, levels: ["a", "b"]}, {name: size, range: [1, 9]}, {name: angle, range: [0, 90]}]}
  command: |-
    echo {text} {size} {angle} {seed} > {dir}/note.txt
- name: table
  space: |-
    {name: table, factors: [{name: size, range: [1, 9]}, {name: angle, range: [0, 90]}]}
  command: |-
    tail -n +2 {scenarios} | while IFS=, read -r angle dir rest; do echo "$angle,$rest" > "$dir/row.csv"; done
- name: one-image
  space: |-
    {name: one-image, factors: [{name: text, levels: ["a", "b"]}]}
  command: |-
    echo Shot_{seed} {text} > {dir}/Shot_{seed}.PNG; echo mask {text} > {dir}/mask.png
- name: pair
  space: |-
    {name: pair, factors: [{name: text, levels: ["a", "b"]}]}
  command: |-
    echo noisy {text} > {dir}/noisy.png; echo gt {text} > {dir}/gt.png
- name: passes
  space: |-
    {name: passes, factors: [{name: text, levels: ["a", "b"]}]}
  command: |-
    echo rgb {text} > {dir}/rgb.png; echo normal {text} > {dir}/normal.png; echo depth {text} > {dir}/depth.exr
- name: stereo
  space: |-
    {name: stereo, factors: [{name: text, levels: ["a", "b"]}]}
  command: |-
    echo left {text} > {dir}/left.png; echo right {text} > {dir}/right.png
- name: pass-word
  space: |-
    {name: pass-word, factors: [{name: text, levels: ["a", "b"]}]}
  command: |-
    echo depth_of_field {text} > {dir}/depth_of_field.png
- name: quotes
  space: |-
    {name: quotes, factors: [{name: text, levels: ["it's $5", "a \"b\" *"]}]}
  command: |-
    printf '[%s]' {text} "a {text}" 'b {text}' {{text}} > {dir}/words.txt
- name: apostrophes
  space: |-
    {name: apostrophes, factors: [{name: text, levels: ["a child's toy", "a ball"]}]}
  command: |-
    env printf '[%s]' 'prompt="a photo of {text}"' prompt="{text} on a child's desk" > {dir}/words.txt
- name: inner-shell
  space: |-
    {name: inner-shell, factors: [{name: text, levels: ["640 480", "800 600"]}]}
  command: |-
    sh -c 'printf "[%s]" "{text}" $1' sh {text} > {dir}/words.txt
- name: head
  space: |-
    {name: head, factors: [{name: text, levels: ["a", "b"]}]}
  command: |-
    (trap '' PIPE; yes {text}) | head -n 2 > {dir}/lines.txt
- name: switches
  space: |-
    {name: switches, factors: [{name: text, levels: ["off", "a b"]}]}
  command: |-
    sh -c 'printf "[%s]" {text?--on} {text}' > {dir}/left.png; echo r > {dir}/rgb.png {image=left*}
