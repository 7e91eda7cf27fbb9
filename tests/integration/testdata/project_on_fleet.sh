# TestAProjectOnASecureFleet runs these commands, with free ports.
umask 077
hone cluster ca --create ca.key > ca.pem
hone serve --node n1 --data n1 --ca ca.key --lake s3://hone --listen 127.0.0.1:7070 & echo $! > n1.pid
export HONE_TOKEN_FILE=$PWD/n1/operator.token
until hone status 2> /dev/null; do sleep 1; done
hone serve --node n2 --data n2 --ca ca.key --lake s3://hone --listen 127.0.0.1:7080 --join 127.0.0.1:7070 & echo $! > n2.pid
hone serve --node n3 --data n3 --ca ca.key --lake s3://hone --listen 127.0.0.1:7090 --join 127.0.0.1:7070 & echo $! > n3.pid
until [ "$(hone cluster status | grep -c voter)" = 2 ]; do sleep 1; done
hone cluster status
hone token create gpus --role worker --owner perception > gpus.token
hone token create ann --role tuner --owner perception > ann.token
mkdir gpu1 gpu2
(cd gpu1 && HONE_TOKEN_FILE=../gpus.token exec hone work --name gpu1 --run-code-of perception) &
(cd gpu2 && HONE_TOKEN_FILE=../gpus.token exec hone work --name gpu2 --run-code-of perception) &
export HONE_TOKEN_FILE=$PWD/ann.token HONE_SERVER=127.0.0.1:7070,127.0.0.1:7080,127.0.0.1:7090
hone init task
cd task
hone run
cat > render_all.py << 'END'
import json, random, sys
import greyscale, render

for row in json.load(open(sys.argv[1])):
    image = render.render(row["part"], row["radius"], row["shift"], row["light"], random.Random(row["seed"]))
    greyscale.write(row["dir"] + "/image.png", image)
END
sed -i.bak 's/^generator: .*/generator: python3 render_all.py {scenarios.json}/' hone.yaml
hone run --seeds 5 & run=$!
until hone campaign show parts-2.hone > /dev/null 2>&1; do sleep 1; done
kill -9 "$(cat "../$(hone cluster status | awk '$2 == "leader" { print $1 }').pid")"
wait $run
hone make --from parts-2 -n 24000 --to ../dataset --yes
