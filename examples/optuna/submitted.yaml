name: submitted
strategy: submitted # the job chooses the scenarios
