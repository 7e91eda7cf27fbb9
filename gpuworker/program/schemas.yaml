# The JSON Schemas of the generator protocol and the gate protocol. `hone schema generator` and `hone schema gate` print
# each as one complete JSON document.

# The definitions that both protocols have.
shared:
  describe: &describe
    description: "From Hone: requests the program's description. Sent once, as the first message."
    type: object
    required: [type, protocol]
    additionalProperties: false
    properties:
      type: {const: describe}
      protocol: {const: 1}

  waiting: &waiting
    description: >-
      From the program: the request waits for a service that limits its rate. This restarts its timeout. Allowed only
      if HONE_EXTENSIONS lists waiting.
    type: object
    required: [type, id]
    additionalProperties: false
    properties:
      type: {const: waiting}
      id: {type: string}
      reason: {type: string}

  concurrency: &concurrency
    description: >-
      How many samples one process works on at a time, in place of batch. The program gets several requests at once and
      responds in any order. Allowed only if HONE_EXTENSIONS lists concurrency.
    type: integer
    minimum: 0
    maximum: 4096
    default: 0

  request_id: &request_id
    description: The id of the request. Required if the program declares concurrency.
    type: string

  failed_properties: &failed_properties
    type: {const: failed}
    id: *request_id
    error: {type: string}

  usage_description: &usage_description >-
    From the program, before the request ends: it has used these further amounts of an outside service. Allowed only if
    HONE_EXTENSIONS lists usage.

  usage_amount: &usage_amount {type: integer, minimum: 0, maximum: 1125899906842624}

  directory: &directory
    description: An absolute path.
    type: string

  index: &index {type: integer, minimum: 0, maximum: 4294967295}

  levels: &levels
    description: The bin of each numeric factor.
    type: object
    additionalProperties: {type: string}

  labels: &labels
    description: The space's derived labels.
    type: object
    additionalProperties: {type: string}

generator:
  $schema: https://json-schema.org/draft/2020-12/schema
  $id: urn:hone:schema:generator
  title: Hone generator protocol 1
  description: >-
    One message of the generator protocol. Hone writes describe and unit; the program answers description, and then
    sample and done, or failed. Before done, it may send more to request further units.
  oneOf:
    - $ref: "#/$defs/describe"
    - $ref: "#/$defs/description"
    - $ref: "#/$defs/unit"
    - $ref: "#/$defs/more"
    - $ref: "#/$defs/sample"
    - $ref: "#/$defs/done"
    - $ref: "#/$defs/failed"
    - $ref: "#/$defs/usage"
    - $ref: "#/$defs/waiting"

  $defs:
    describe: *describe

    description:
      description: "From the program: it has finished loading and is ready for units."
      type: object
      required: [type, protocol, version]
      additionalProperties: false
      properties:
        type: {const: description}
        protocol: {const: 1}
        version:
          description: >-
            Identifies the code and everything it loads. Change it whenever the same seed would give different bytes.
          type: string
          minLength: 1
          maxLength: 128
        outputs:
          description: The members that every sample has. If omitted, no member is guaranteed.
          type: array
          maxItems: 64
          items: {$ref: "#/$defs/member"}
        deterministic:
          description: Equal seeds give equal bytes on any machine.
          type: boolean
          default: false
        concurrency: *concurrency
        restart_after:
          description: "The most samples that one process makes before Hone replaces it. 0: no limit."
          type: integer
          minimum: 0
        batch:
          description: >-
            The batch size: how many samples the program makes in the time of one. Units are sized in multiples of it
            where the campaign's unit size allows. 0: unspecified.
          type: integer
          minimum: 0
          maximum: 1048576
          default: 0
        memory:
          description: "The GPU memory that one process needs, in MiB. 0: unspecified."
          type: integer
          minimum: 0
          maximum: 16777216
          default: 0
        settings:
          description: >-
            Maps each setting to its allowed values; an empty list allows any string. A campaign that sets anything
            else is rejected.
          type: object
          maxProperties: 32
          propertyNames: {$ref: "#/$defs/name"}
          additionalProperties:
            type: array
            maxItems: 64
            items: {type: string, maxLength: 1024}

    unit:
      description: "From Hone: samples to make. The directory is empty and belongs to this unit."
      type: object
      required: [type, id, dir, campaign, campaign_seed, samples]
      additionalProperties: false
      properties:
        type: {const: unit}
        id: {type: string}
        dir: *directory
        campaign: {type: string}
        campaign_seed: {$ref: "#/$defs/seed"}
        settings:
          description: The campaign's settings for the program, by name; omitted if there are none.
          type: object
          additionalProperties: {type: string}
        samples:
          type: array
          minItems: 1
          maxItems: 512
          items:
            type: object
            required: [index, seed, scenario, levels, labels]
            additionalProperties: false
            properties:
              index: {$ref: "#/$defs/index"}
              seed: {$ref: "#/$defs/seed"}
              scenario: {$ref: "#/$defs/scenario"}
              levels: {$ref: "#/$defs/levels"}
              labels: {$ref: "#/$defs/labels"}
              assets:
                description: >-
                  The asset that each factor has drawn. Its files are read-only, and stay until the unit is done.
                type: object
                additionalProperties:
                  type: object
                  required: [name, digest, path, attributes]
                  properties:
                    name: {type: string}
                    digest: {type: string}
                    path: {type: string}
                    attributes:
                      type: object
                      additionalProperties: {type: string}

    more:
      description: "From the program: it can accept this many samples in addition to its current units."
      type: object
      required: [type, samples]
      additionalProperties: false
      properties:
        type: {const: more}
        samples: {type: integer, minimum: 1}

    sample:
      description: "From the program: a sample is finished and its files are closed, or the sample failed."
      type: object
      required: [type, index]
      oneOf:
        - required: [files]
        - required: [error]
      additionalProperties: false
      properties:
        type: {const: sample}
        id: *request_id
        index: {$ref: "#/$defs/index"}
        files:
          description: >-
            Maps each member name to its file path, relative to the unit's directory. Each must be a distinct regular
            file, or a data URL of the extension inline.
          type: object
          minProperties: 1
          maxProperties: 64
          propertyNames: {$ref: "#/$defs/member"}
          additionalProperties: {type: string, minLength: 1}
        pixels:
          description: >-
            Describes those PNG members whose files have raw pixels, which Hone encodes. Allowed only if HONE_EXTENSIONS
            lists pixels.
          type: object
          propertyNames: {$ref: "#/$defs/member"}
          additionalProperties:
            type: object
            required: [width, height, channels, bits]
            additionalProperties: false
            properties:
              width: {type: integer, minimum: 1}
              height: {type: integer, minimum: 1}
              channels: {description: "1: grey. 2: grey and alpha. 3: RGB. 4: RGBA.", enum: [1, 2, 3, 4]}
              bits: {description: A value of 16 bits is little-endian., enum: [8, 16]}
              planar: {description: All values of the first channel come first., type: boolean, default: false}
        error:
          description: >-
            Why the sample could not be made, in place of files. It costs this sample an attempt. Allowed only if
            HONE_SAMPLE_ERRORS is set.
          type: string

    done:
      description: "From the program: the unit is complete."
      type: object
      required: [type, samples]
      additionalProperties: false
      properties:
        type: {const: done}
        id: *request_id
        samples: {type: integer, minimum: 0}
        millis:
          description: >-
            The working time spent on the unit. For a batch shared with other units, count only this unit's share.
          type: integer
          minimum: 0

    failed:
      description: "From the program: the unit failed. None of its samples count."
      type: object
      required: [type]
      additionalProperties: false
      properties: *failed_properties

    usage:
      description: *usage_description
      type: object
      required: [type, id]
      additionalProperties: false
      properties:
        type: {const: usage}
        id: {type: string}
        amounts:
          type: object
          maxProperties: 64
          propertyNames: {$ref: "#/$defs/name"}
          additionalProperties: *usage_amount

    waiting: *waiting
    index: *index

    seed:
      description: 64 bits, as a decimal string.
      type: string
      pattern: "^[0-9]{1,20}$"

    name:
      description: A letter, then letters, digits, '_', '.' or '-'.
      type: string
      pattern: "^[A-Za-z][A-Za-z0-9_.-]{0,62}$"

    member:
      description: Words of lower-case letters, digits, '_' and '-', joined by dots.
      type: string
      maxLength: 32
      pattern: '^[a-z0-9_-]+(\.[a-z0-9_-]+)*$'

    scenario:
      description: The level's name, or the value of a numeric factor. An absent factor is left out.
      type: object
      additionalProperties: {type: [string, number]}

    levels: *levels
    labels: *labels

gate:
  $schema: https://json-schema.org/draft/2020-12/schema
  $id: urn:hone:schema:gate
  title: Hone gate protocol 1
  description: >-
    One message of the gate protocol. Hone writes describe and judge; the program answers description, and then verdict
    and done, or failed.
  oneOf:
    - $ref: "#/$defs/describe"
    - $ref: "#/$defs/description"
    - $ref: "#/$defs/judge"
    - $ref: "#/$defs/verdict"
    - $ref: "#/$defs/done"
    - $ref: "#/$defs/failed"
    - $ref: "#/$defs/usage"
    - $ref: "#/$defs/waiting"

  $defs:
    describe: *describe

    description:
      description: "From the program: it has finished loading and is ready for samples."
      type: object
      required: [type, protocol, version]
      additionalProperties: false
      properties:
        type: {const: description}
        protocol: {const: 1}
        version:
          description: >-
            Identifies the code and everything it loads. Change it whenever the same sample would get a different
            verdict.
          type: string
          minLength: 1
          maxLength: 128
        scores:
          description: The names of the scores that the gate reports.
          type: array
          maxItems: 64
          items: {$ref: "#/$defs/score"}
        concurrency: *concurrency
        batch:
          description: >-
            The maximum number of samples in one judge message; Hone sends at most 512. 0: one sample per message.
          type: integer
          minimum: 0
          maximum: 1048576
          default: 0
        checks:
          description: >-
            One entry per score, if Hone is to calibrate their thresholds on the dataset parameter reference. A higher
            score is worse.
          type: array
          maxItems: 64
          items:
            type: object
            required: [name]
            additionalProperties: false
            properties:
              name: {$ref: "#/$defs/score"}
              problem:
                description: Begins the reason for a rejection.
                type: string
              floor:
                description: The lowest threshold that calibration may set.
                type: number
              flag:
                description: A sample above the threshold is accepted with this score set to 1.
                $ref: "#/$defs/score"
        fit_share:
          description: The share of the reference that a program with checks gets. The rest sets the thresholds.
          type: number
          minimum: 0
          exclusiveMaximum: 1
        parameters:
          description: The parameters that a campaign may set. Hone rejects a campaign with other names or types.
          type: array
          maxItems: 64
          items:
            type: object
            required: [name, type]
            additionalProperties: false
            properties:
              name: {$ref: "#/$defs/score"}
              type: {enum: [number, integer, boolean, string, list, object, dataset]}
              required: {type: boolean}
              doc: {type: string}

    judge:
      description: "From Hone: samples to judge. The program must not modify their files."
      type: object
      required: [type, id, dir, samples]
      additionalProperties: false
      properties:
        type: {const: judge}
        id: {type: string}
        dir: *directory
        parameters:
          description: The parameters that the campaign sets. Omitted if it sets none.
          type: object
        references:
          description: A local copy of each dataset that a parameter names, by parameter.
          type: object
          additionalProperties:
            type: object
            required: [dataset, manifest_sha256, dir]
            additionalProperties: false
            properties:
              dataset:
                description: NAME@VERSION
                type: string
              manifest_sha256: {type: string}
              dir:
                description: An absolute path. Each line of its samples.ndjson is like an item of samples.
                type: string
        samples:
          type: array
          minItems: 1
          maxItems: 512
          items:
            type: object
            required: [index, scenario, levels, labels, files]
            additionalProperties: false
            properties:
              index: {$ref: "#/$defs/index"}
              scenario: {$ref: "#/$defs/scenario"}
              levels: {$ref: "#/$defs/levels"}
              labels: {$ref: "#/$defs/labels"}
              files:
                description: Maps each member name to its file path, relative to dir.
                type: object
                additionalProperties: {type: string}

    verdict:
      description: "From the program: whether a sample is accepted."
      type: object
      required: [type, index, accepted]
      additionalProperties: false
      properties:
        type: {const: verdict}
        id: *request_id
        index: {$ref: "#/$defs/index"}
        accepted: {type: boolean}
        reason:
          description: A human-readable explanation.
          type: string
          maxLength: 1024
        scores:
          type: object
          maxProperties: 64
          propertyNames: {$ref: "#/$defs/score"}
          additionalProperties: {type: number}
      if:
        properties:
          accepted: {const: false}
      then:
        required: [reason]
        properties:
          reason: {minLength: 1}

    done:
      description: "From the program: all samples have been judged."
      type: object
      required: [type, samples]
      additionalProperties: false
      properties:
        type: {const: done}
        id: *request_id
        samples: {type: integer, minimum: 0}

    failed:
      description: "From the program: it could not reach a verdict. Hone retries the samples later."
      type: object
      required: [type]
      additionalProperties: false
      properties: *failed_properties

    usage:
      description: *usage_description
      type: object
      required: [type, id]
      additionalProperties: false
      properties:
        type: {const: usage}
        id: {type: string}
        amounts:
          type: object
          maxProperties: 64
          propertyNames: {pattern: "^[A-Za-z][A-Za-z0-9_.-]{0,62}$"}
          additionalProperties: *usage_amount

    waiting: *waiting
    index: *index

    score: {type: string, pattern: "^[a-zA-Z][a-zA-Z0-9_.-]{0,62}$"}

    scenario:
      description: >-
        The level's name, or the value of a numeric factor. An absent factor is left out. Only an imported sample has
        null, for an unknown value.
      type: object
      additionalProperties: {type: [string, number, "null"]}

    levels: *levels
    labels: *labels
