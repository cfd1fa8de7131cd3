/// What draws the diagram of the page. Only what can be seen is drawn, so that long runs stay quick.
enum PageDrawing {
    static let text = #"""
        'use strict';
        let run = JSON.parse(document.getElementById('run').textContent);
        const $ = id => document.getElementById(id);
        const TOP = 30;
        // Where the lines begin, behind the names.
        let LEFT = 96;
        let column = 26, lane = 74, current = 0, timer = null, isFolded = true, isZoomed = false;

        const isBefore = (a, b) => {
          const p = run.events[a].process;
          return run.events[a].clock[p] <= run.events[b].clock[p];
        };
        // Without messages processes may share their state, and then nothing is known of what happened before
        // what.
        const isOrdered = () => run.messages.length > 0;
        const x = index => LEFT + column + index * column;
        const y = process => TOP + 34 + process * lane;
        const name = process => run.processes[process];
        let outlooks = { open: 'open: either can still be decided', zero: 'settled on 0', one: 'settled on 1' };

        // The events of each process; and what comes after all that the run is about, which is folded away when it is long.
        let own, told, isLong, marks;
        function take(next) {
          run = next;
          own = run.processes.map(() => []);
          run.events.forEach((event, index) => own[event.process].push(index));
          told = run.events.reduce((last, event, index) => event.kind === 'step' ? last : index, 0);
          marks = new Map();
          run.notes.marks.forEach(({ event, text }) => marks.set(event, marks.has(event) ? `${marks.get(event)} ${text}` : text));
          isLong = told > 0 && run.events.length - told > 12;
        }
        take(run);
        const length = () => isLong && isFolded ? told + 3 : run.events.length;

        function element(tag, attributes, text) {
          const made = document.createElementNS('http://www.w3.org/2000/svg', tag);
          for (const key in attributes) made.setAttribute(key, attributes[key]);
          if (text !== undefined) made.textContent = text;
          return made;
        }

        function cutX(cut, process) {
          const events = own[process], count = cut.events[process];
          const last = count > 0 ? events[Math.min(count, events.length) - 1] : null;
          const next = count < events.length ? events[count] : null;
          if (last !== null && next !== null) return Math.min(x(last) + column / 2, (x(last) + x(next)) / 2);
          if (last !== null) return x(last) + column / 2;
          return next !== null ? Math.max(LEFT + 6, x(next) - column / 2) : LEFT + column / 2;
        }

        // A process's part of a cut is made by its last event before it, the whole by the last of them.
        const madeAt = (cut, p) => cut.events[p] > 0 ? own[p][cut.events[p] - 1] : 0;
        const isMade = cut => run.processes.every((_, p) => madeAt(cut, p) <= current);

        function draw() {
          const box = $('diagram');
          const longest = run.processes.reduce((most, process) => Math.max(most, process.length), 0);
          LEFT = Math.max(56, Math.min(36 + 8 * longest, Math.round(box.clientWidth * .3)));
          // A short run takes the room that there is, until the reader zooms.
          if (!isZoomed) {
            column = Math.max(36, Math.min(90, Math.floor((box.clientWidth - LEFT - 80) / (length() + 1))));
            $('zoom').value = column;
          }
          const room = (box.clientHeight - TOP - 90) / Math.max(1, run.processes.length - 1);
          lane = Math.max(50, Math.min(140, room));
          const width = Math.max(x(length()) + 60, box.clientWidth), height = y(run.processes.length - 1) + 56;
          const from = Math.floor((box.scrollLeft - LEFT) / column) - 3;
          const to = Math.min(length() - 1, Math.ceil((box.scrollLeft + box.clientWidth - LEFT) / column) + 3);
          const svg = element('svg', { width, height, viewBox: `0 0 ${width} ${height}` });
          const kinds = $('kinds').value;
          run.processes.forEach((process, p) => {
            svg.append(element('line', { class: 'lane', x1: LEFT, x2: width - 12, y1: y(p), y2: y(p) }));
          });
          svg.append(element('line', { class: 'now', x1: x(current), x2: x(current), y1: TOP, y2: height - 20 }));
          const cuts = run.cuts.filter(isMade);
          const crossing = new Map();
          cuts.forEach(cut => {
            cut.underWay.forEach(number => crossing.set(number, ' crossing'));
            cut.uncaused.forEach(number => crossing.set(number, ' uncaused'));
          });
          const arrows = [];
          run.messages.forEach((message, number) => {
            if (kinds && run.lines[message.line].phase !== kinds) return;
            const end = message.receivedBy === null ? message.sentBy : message.receivedBy;
            if (end < from || message.sentBy > to) return;
            svg.append(...messagePicture(message, crossing.get(number) || '', arrows));
          });
          run.cuts.forEach(cut => {
            const places = run.processes.map((_, p) => cutX(cut, p));
            if (Math.max(...places) < x(from) || Math.min(...places) > x(to)) return;
            svg.append(cutPicture(cut, height));
          });
          for (let index = Math.max(0, from); index <= to; index++) svg.append(eventPicture(index));
          const taken = [];
          placeMarks(from, to, arrows, taken).forEach(mark => svg.append(mark));
          placeLabels(arrows, taken).forEach(label => svg.append(label));
          if (svg.querySelectorAll('.message').length > 120) svg.classList.add('crowded');
          // Names stay where they are while the diagram moves.
          const left = box.scrollLeft;
          svg.append(element('rect', { x: left, y: 0, width: LEFT - 14, height, fill: 'var(--back)' }));
          run.processes.forEach((process, p) => {
            // Long names differ at either end.
            const half = Math.floor((LEFT - 36) / 16), letters = [...process];
            const short = letters.length <= 2 * half + 1 ? process
              : letters.slice(0, half).join('') + '…' + letters.slice(-half).join('');
            const text = element('text', { x: left + 14, y: y(p) + 5, class: p === run.events[current].process ? 'here' : '' },
              short);
            if (short !== process) text.append(element('title', {}, process));
            svg.append(text);
          });
          box.replaceChildren(svg);
        }

        function cutPicture(cut, height) {
          const group = element('g', {}), last = run.processes.length - 1;
          const kind = 'cut' + (cut.isConsistent ? '' : ' wrong');
          let points = [];
          const finish = () => {
            if (points.length > 1) group.append(element('polyline', { class: kind, points: points.join(' ') }));
            points = [];
          };
          run.processes.forEach((_, p) => {
            if (madeAt(cut, p) > current) return finish();
            const at = cutX(cut, p);
            points.push(`${at},${p === 0 ? TOP : y(p) - 14}`, `${at},${p === last ? height - 26 : y(p) + 14}`);
          });
          finish();
          if (isMade(cut)) {
            group.append(element('text', { class: 'cutname' + (cut.isConsistent ? '' : ' wrong'), x: cutX(cut, 0) + 5, y: TOP - 4 },
              '✂ ' + cut.name + (cut.isConsistent ? '' : ' (NOT consistent)')));
          }
          return group;
        }

        function messagePicture(message, crossing, arrows) {
          const isNear = message.sentBy === current || message.receivedBy === current;
          const later = message.sentBy > current ? ' later' : isNear ? ' near' : '';
          const lost = message.receivedBy === null ? ' lost' : '';
          const kind = `message ${message.kind} ${run.lines[message.line].style}${lost}${later}${crossing}`;
          const x1 = x(message.sentBy), y1 = y(message.from);
          let line, head;
          if (message.receivedBy === null) {
            const down = message.to > message.from ? 1 : -1;
            head = [x1 + 20, y1 + 20 * down];
            line = element('line', { class: kind, x1, y1, x2: head[0], y2: head[1] });
          } else {
            // Until it is received, a message is as far as time has come.
            const end = x(message.receivedBy), y2 = y(message.to);
            const part = message.receivedBy <= current || message.sentBy > current ? 1
              : Math.max(Math.min(.25, 20 / (end - x1)), (x(current) - x1) / (end - x1));
            head = [x1 + (end - x1) * part, y1 + (y2 - y1) * part];
            if (message.from === message.to) {
              line = element('path', { class: kind, d: `M${x1} ${y1} Q${(x1 + end) / 2} ${y1 - 32} ${end} ${y2}` });
            } else {
              line = element('line', { class: kind, x1, y1, x2: head[0], y2: head[1] });
            }
          }
          line.append(element('title', {}, `${message.label} from ${name(message.from)} to ${name(message.to)}`));
          const isLoop = line.tagName === 'path', hasArrived = !lost && (message.receivedBy <= current || message.sentBy > current);
          const tip = isLoop ? [x(message.receivedBy), y1] : head, apex = [(x1 + tip[0]) / 2, y1 - 16];
          const points = !isLoop ? [[x1, y1], tip] : [0, .25, .5, .75, 1].map(t => [x1 + (tip[0] - x1) * t, y1 - 64 * t * (1 - t)]);
          arrows.push({ message, points, isNear, apex: isLoop && apex, isOpen: !hasArrived && !isLoop });
          line.dataset.message = arrows.length - 1;
          return [line, arrowhead(points.at(-2), tip, hasArrived || isLoop ? 8 : 0, kind.replace('message', 'head'))];
        }

        function arrowhead([x1, y1], [x2, y2], gap, kind) {
          const length = Math.hypot(x2 - x1, y2 - y1) || 1, cos = (x2 - x1) / length, sin = (y2 - y1) / length;
          const corner = (back, side) => `${x2 - back * cos - side * sin},${y2 - back * sin + side * cos}`;
          return element('polygon', { class: kind, points: [corner(gap - 1, 0), corner(gap + 11, 4.5), corner(gap + 11, -4.5)].join(' ') });
        }

        function eventPicture(index) {
          const event = run.events[index];
          const relation = index === current ? 'current' : !isOrdered() ? ''
            : isBefore(index, current) ? 'past' : isBefore(current, index) ? 'future' : '';
          const later = index > current && !relation ? ' later' : '';
          const group = element('g', {}), cx = x(index), cy = y(event.process), r = event.kind === 'step' ? 6 : 8;
          const kind = `event ${event.kind} ${event.outlook || ''} ${relation}${later}`;
          group.append(element('circle', { class: kind, cx, cy, r }));
          if (relation) group.append(element('circle', { class: `ring ${relation}`, cx, cy, r: r + 2.5 }));
          // What a finger hits is larger than what is seen.
          const target = element('circle', { class: 'target', cx, cy, r: 12 });
          target.append(element('title', {}, `${index + 1}. ${event.sentence}`));
          target.addEventListener('click', () => go(index));
          group.append(target);
          return group;
        }
        """#
}
