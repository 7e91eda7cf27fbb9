# The JSON Schema of a space. TestKeys writes schemas/space.json from it.
$schema: https://json-schema.org/draft/2020-12/schema
$id: urn:hone:schema:space
title: Hone space
description: 'What may vary: factors with their target shares, constraints between them, risk weights, protected
  slices, derived labels, and the tasks of models.'
type: object
required: [name, factors]
additionalProperties: false
properties:
  name:
    description: The space's name. In SQL, it names the schema that holds the space's tables.
    $ref: '#/$defs/name'
  description:
    description: Free text for readers.
    type: string
  owner:
    type: string
    description: The person or team that decides which scenarios matter.
  visibility:
    description: 'private: on a secure server, only the owner''s tokens and operators see the space and everything
      in it. Default: public.'
    enum: [public, private]
  approve:
    description: 'required: a target that hone space retarget derives from observations waits for manual approval.'
    enum: [required]
  factors:
    description: The dimensions that vary. A factor must come after any factor that it depends on. An empty
      list, for a generator without parameters, gives the factor variant with the single level default.
    type: array
    maxItems: 256
    items:
      $ref: '#/$defs/factor'
  target:
    $ref: '#/$defs/target'
  constraints:
    description: Forbidden and required combinations of levels.
    type: array
    maxItems: 1000
    items:
      $ref: '#/$defs/constraint'
  risks:
    description: Slices in which a failure matters more than elsewhere.
    type: array
    maxItems: 1000
    items:
      $ref: '#/$defs/risk'
  protected:
    description: Slices with a guaranteed minimum share of every training mixture, regardless of the evidence.
    type: array
    maxItems: 64
    items:
      $ref: '#/$defs/protected'
  failure_limits:
    description: Failure rates on real examples above which Hone raises an alert.
    type: array
    maxItems: 64
    items:
      $ref: '#/$defs/failureLimit'
  derived:
    description: Labels computed from the factors. They are never drawn, and come with every sample.
    type: array
    maxItems: 64
    items:
      $ref: '#/$defs/derived'
  tasks:
    description: The tasks that models perform, with their metrics besides correct and loss.
    type: array
    maxItems: 32
    items:
      $ref: '#/$defs/task'
$defs:
  name:
    description: A letter, then up to 62 letters, digits, '_', '.' or '-'.
    type: string
    pattern: ^[a-zA-Z][a-zA-Z0-9_.-]{0,62}$
  levelName:
    description: The name of a level. Numbers and booleans keep their spelling.
    type: [string, number, boolean]
    minLength: 1
    maxLength: 128
    not:
      enum: [absent, unknown]
  column:
    description: 'Becomes a column name: a letter, then up to 62 letters, digits or ''_''. Factors, derived labels
      and metrics share one namespace.'
    type: string
    pattern: ^[a-zA-Z][a-zA-Z0-9_]{0,62}$
  share:
    description: A target share; those of a factor sum to 1.
    type: number
    minimum: 0
  factor:
    type: object
    required: [name]
    additionalProperties: false
    properties:
      name:
        description: The factor's name.
        $ref: '#/$defs/column'
      kind:
        description: 'integer is numeric with whole numbers: its range includes both ends, but its last edge is
          excluded. Default: numeric with a range or edges, else categorical.'
        enum: [categorical, ordinal, numeric, integer]
      levels:
        description: A mapping from level to target share, or a list of names (equally likely), or of mappings.
        oneOf:
          - type: object
            minProperties: 1
            maxProperties: 10000
            propertyNames:
              minLength: 1
              maxLength: 128
              not:
                enum: [absent, unknown]
            additionalProperties:
              $ref: '#/$defs/share'
          - type: array
            minItems: 1
            maxItems: 10000
            items:
              oneOf:
                - $ref: '#/$defs/levelName'
                - $ref: '#/$defs/level'
      range:
        description: The lowest and highest value of a numeric factor, instead of edges. Values are uniform on the
          factor's scale, in five bins of about equal width.
        type: array
        minItems: 2
        maxItems: 2
        items:
          type: number
      limits:
        description: The lowest and highest value that a numeric factor can ever take, such as [0, 255]; null leaves
          an end open. Its range, and advice on it, stay within them.
        type: array
        minItems: 2
        maxItems: 2
        items:
          type: [number, 'null']
      edges:
        description: Ascending edges of a numeric factor's bins; the bins are named [low,high).
        type: array
        minItems: 2
        maxItems: 10001
        items:
          type: number
      target:
        description: One target share per bin; without it all bins are equally likely.
        type: array
        minItems: 1
        maxItems: 10000
        items:
          $ref: '#/$defs/share'
      when:
        description: The factor is present only if an earlier factor has one of these levels.
        allOf:
          - $ref: '#/$defs/sets'
          - maxProperties: 1
      given:
        description: 'A conditional distribution: the shares of this factor''s levels for each level of an earlier
          factor.'
        type: object
        minProperties: 1
        maxProperties: 1
        additionalProperties:
          type: object
          additionalProperties:
            $ref: '#/$defs/shares'
      scale:
        description: 'How a numeric value is drawn within its bin (log: log-uniform), and whether the range wraps
          around (circular: an angle, whose last bin is adjacent to the first).'
        enum: [linear, log, circular]
      pin:
        description: Fixes the factor at this level in all generated samples. The other levels remain valid for
          outcomes.
        $ref: '#/$defs/levelName'
      assets:
        description: 'Draws an asset for each sample from those that match a query, which is frozen with the version:
          a condition, or a mapping with one. Levels are then names of assets, or other for the rest.'
        type: [string, object]
        additionalProperties: false
        required: [where]
        properties:
          where:
            description: An SQL condition on the table assets.
            type: string
            minLength: 1
          match:
            description: 'Earlier factors that the asset must agree with: a list of those whose level is the attribute
              of the same name, or a mapping from factor to an SQL expression for the level.'
            type: [array, object]
            items:
              $ref: '#/$defs/column'
            additionalProperties:
              type: string
      tilt:
        description: 'false: sample scores never change this factor''s distribution. true: they do, even if it determines
          labels. By default, Hone decides.'
        type: boolean
      camera:
        description: The parameter of the camera that this factor sets, such as blur. The camera transforms each
          image after the generator, which does not get the factor.
        type: string
      sticky:
        description: 'For a factor that is expensive to change: the number of consecutive samples that share its
          value.'
        type: integer
        minimum: 0
        maximum: 65536
      was:
        description: The factor's name in earlier versions of the space, so that their outcomes and observations
          carry over.
        $ref: '#/$defs/column'
      earlier:
        description: 'For an added factor: the level, or the value of a numeric factor, that the samples of earlier
          versions had. Default: unknown.'
        $ref: '#/$defs/levelName'
      retired:
        description: Levels that are no longer drawn. They stay in the space for existing samples, observations
          and outcomes.
        type: array
        minItems: 1
        maxItems: 10000
        items:
          $ref: '#/$defs/levelName'
    oneOf:
      - anyOf:
          - required: [levels]
          - required: [assets]
      - required: [edges]
      - required: [range]
    allOf:
      - if:
          required: [target]
        then:
          anyOf:
            - required: [edges]
            - required: [range]
      - if:
          anyOf:
            - required: [edges]
            - required: [range]
        then:
          properties:
            kind:
              enum: [numeric, integer]
      - if:
          anyOf:
            - required: [scale]
            - required: [limits]
        then:
          anyOf:
            - required: [edges]
            - required: [range]
            - required: [kind]
              properties:
                kind:
                  enum: [numeric, integer]
  shares:
    description: 'The shares of a factor''s levels, which sum to 1: a mapping from level to share, in which omitted
      levels have share 0, or a list in level order.'
    oneOf:
      - type: object
        additionalProperties:
          $ref: '#/$defs/share'
      - type: array
        minItems: 1
        maxItems: 10000
        items:
          $ref: '#/$defs/share'
  target:
    description: 'The deployment distribution, if factors are correlated beyond what `given` expresses: a mixture
      of classes, within each of which the factors are independent, or a joint table of some factors.'
    type: object
    additionalProperties: false
    properties:
      mixture:
        description: Classes, within each of which the factors are independent.
        type: array
        minItems: 1
        maxItems: 10000
        items:
          type: object
          required: [share, levels]
          additionalProperties: false
          properties:
            share:
              description: The class's share; those of all classes sum to 1.
              type: number
              minimum: 0
            levels:
              description: The level shares of factors within the class. Every class must list the same factors.
              type: object
              minProperties: 1
              additionalProperties:
                $ref: '#/$defs/shares'
      joint:
        description: The joint distribution of some factors.
        type: object
        required: [factors, rows]
        additionalProperties: false
        properties:
          factors:
            description: The table's factors; they have no shares of their own.
            type: array
            minItems: 1
            maxItems: 256
            items:
              $ref: '#/$defs/column'
          rows:
            description: One level per factor, in order, then the combination's share; the shares sum to 1.
            type: array
            minItems: 1
            maxItems: 10000
            items:
              type: array
              minItems: 2
              items:
                $ref: '#/$defs/levelName'
    oneOf:
      - required: [mixture]
      - required: [joint]
  level:
    type: object
    required: [name]
    additionalProperties: false
    properties:
      name:
        description: The level's name.
        $ref: '#/$defs/levelName'
      target:
        description: The level's share in deployment.
        $ref: '#/$defs/share'
      low:
        description: The lower edge of a numeric bin, inclusive.
        type: number
      high:
        description: The upper edge of a numeric bin, exclusive.
        type: number
      was:
        description: The level's name in earlier versions of the space, so that their outcomes and observations
          carry over.
        $ref: '#/$defs/levelName'
  sets:
    description: 'Factor: level, or factor: [level, level].'
    type: object
    minProperties: 1
    additionalProperties:
      oneOf:
        - $ref: '#/$defs/levelName'
        - type: array
          minItems: 1
          items:
            $ref: '#/$defs/levelName'
  constraint:
    description: 'forbid: these levels never occur together. require: these levels always occur. when + require:
      require applies only where when matches.'
    type: object
    additionalProperties: false
    properties:
      forbid:
        description: Levels that never occur together.
        $ref: '#/$defs/sets'
      require:
        description: Levels that always occur.
        $ref: '#/$defs/sets'
      when:
        description: 'With require: the condition under which it applies.'
        $ref: '#/$defs/sets'
    oneOf:
      - required: [forbid]
        properties:
          require: false
          when: false
      - required: [require]
        properties:
          forbid: false
  risk:
    type: object
    required: [slice, weight]
    additionalProperties: false
    properties:
      slice:
        description: The slice.
        $ref: '#/$defs/slice'
      weight:
        description: The multiplier for failures in the slice.
        type: number
        exclusiveMinimum: 0
        maximum: 1000000
      reason:
        description: The reason, for later readers.
        type: string
  protected:
    description: A slice with a guaranteed minimum share of every training mixture, regardless of the evidence.
    type: object
    required: [slice, share]
    additionalProperties: false
    properties:
      slice:
        description: The slice.
        $ref: '#/$defs/slice'
      share:
        description: The minimum share of every training mixture. The shares of all protected slices may sum to
          at most 0.9.
        type: number
        minimum: 0.000001
        exclusiveMaximum: 1
      reason:
        description: The reason, for later readers.
        type: string
  failureLimit:
    description: The highest acceptable failure rate on real examples. It steers nothing.
    type: object
    required: [at_most]
    additionalProperties: false
    properties:
      slice:
        description: 'The slice. Beside factors, it may name a true class, as in {label: defect}. Default: all examples.'
        $ref: '#/$defs/slice'
      at_most:
        description: The failure rate.
        type: number
        exclusiveMinimum: 0
        exclusiveMaximum: 1
      reason:
        description: The reason, which the alert repeats.
        type: string
  derived:
    description: 'A label computed from the factors: the level of the first matching rule, or the value of otherwise.'
    type: object
    required: [name, rules, otherwise]
    additionalProperties: false
    properties:
      name:
        description: The label's name.
        $ref: '#/$defs/column'
      levels:
        description: 'The levels, in order. Default: those that the rules name, in order.'
        type: array
        minItems: 1
        maxItems: 10000
        items:
          $ref: '#/$defs/levelName'
      rules:
        description: The first matching rule gives the level.
        type: array
        minItems: 1
        maxItems: 1000
        items:
          type: object
          required: [when, level]
          additionalProperties: false
          properties:
            when:
              description: The rule matches if all of these conditions hold.
              $ref: '#/$defs/sets'
            level:
              description: The label's level if the rule matches.
              $ref: '#/$defs/levelName'
      otherwise:
        description: The level if no rule matches.
        $ref: '#/$defs/levelName'
  task:
    description: A task that a model performs, with its metrics besides correct and loss.
    type: object
    required: [name]
    additionalProperties: false
    properties:
      name:
        description: The task's name. Posts of outcomes must give it if the space has several tasks.
        $ref: '#/$defs/name'
      description:
        description: Free text for readers.
        type: string
      metrics:
        description: The task's metrics.
        type: array
        maxItems: 64
        items:
          $ref: '#/$defs/metric'
      verdict:
        description: The figure by which campaigns are compared instead of accuracy, in at most one task. A metric's
          name alone stands for its mean.
        type: [string, object]
        additionalProperties: false
        properties:
          metric:
            description: A metric of the task, loss or correct.
            type: string
            default: correct
          quantile:
            description: Use this quantile instead of the mean.
            type: number
            exclusiveMinimum: 0
            exclusiveMaximum: 1
          worst_of:
            description: Use the worst level of these factors; label stands for the outcomes' labels.
            type: array
            items:
              type: string
          whole_set:
            description: A model posts one value for a whole evaluation set, as with mAP.
            type: boolean
            default: false
  metric:
    type: object
    required: [name, better]
    additionalProperties: false
    properties:
      name:
        description: The metric's name, which is also its column in outcomes.
        $ref: '#/$defs/column'
      unit:
        description: The unit, such as mm; omit it for a dimensionless number.
        type: string
        maxLength: 32
      better:
        description: Whether higher or lower values are better.
        enum: [higher, lower]
      fail:
        description: 'The failure threshold: an outcome fails below it if higher is better, and above it if lower
          is better. Without it, the metric is only reported.'
        type: number
  slice:
    description: 'Up to six factors, each with a level or a range of ordered levels: low..high.'
    type: object
    minProperties: 1
    maxProperties: 6
    additionalProperties:
      $ref: '#/$defs/levelName'
