/// What moves the page, and what it says beside the diagram.
enum PageScript {
    static let text = #"""
        function section(title, lines, kind) {
          const head = document.createElement('h2');
          head.textContent = title;
          const body = document.createElement('pre');
          body.textContent = lines.join('\n') || '(nothing)';
          if (kind) body.className = kind;
          return [head, body];
        }

        function folded(title, lines, kind) {
          if (lines.length <= 6) return section(title, lines, kind);
          const box = document.createElement('details'), summary = document.createElement('summary');
          summary.textContent = `${title}: ${lines.length} lines`;
          box.append(summary, section('', lines, kind)[1]);
          return [box];
        }

        // False where the run may go on, so that what has not arrived still can.
        let isOver = true;
        const SHOWN_CUTS = 5;
        const messages = numbers => numbers.map(number => run.messages[number]).map(message =>
          `${name(message.from)} → ${name(message.to)}  ${message.label}`);

        function tell() {
          const event = run.events[current];
          $('sentence').textContent = event.sentence;
          $('sentence').className = event.kind;
          $('place').textContent = `event ${current + 1} of ${run.events.length}`;
          const beside = [];
          if (current === length() - 1 && run.summary.length) {
            beside.push(...folded('in the end', run.summary, run.isKept === false ? 'wrong' : 'here'));
          }
          if (event.outlook) beside.push(...section('the decision', [outlooks[event.outlook]], event.outlook));
          event.details.forEach(detail => beside.push(...folded(detail.title, detail.lines)));
          run.processes.forEach((process, p) => {
            const before = own[p].filter(index => index <= current);
            const last = before.length ? run.events[before[before.length - 1]] : null;
            beside.push(...section(process, last ? [last.state || '(no state shown)'] : ['(has not begun)'],
              p === event.process ? 'here' : ''));
          });
          const under = run.messages.filter(message => message.sentBy <= current
            && (message.receivedBy === null || message.receivedBy > current));
          beside.push(...section(`on their way: ${under.length}`, under.slice(0, 40).map(message =>
            `${name(message.from)} → ${name(message.to)}  ${message.label}`
            + (message.receivedBy === null && isOver ? '  (does not arrive in this run)' : ''))));
          if (isOrdered() && !run.notes.hasOwnTimestamps) {
            beside.push(...section('vector clock, which counts every event', [event.clock.map((count, p) =>
              `${name(p)} ${count}`).join('  ')]));
          }
          const cuts = run.cuts.filter(isMade), shown = cuts.slice(-SHOWN_CUTS);
          if (cuts.length > shown.length) beside.push(...section('cuts', [`${cuts.length}, of which the last are:`]));
          shown.forEach(cut => {
            beside.push(...section(`cut ${cut.name}: ${cut.isConsistent ? 'consistent' : 'NOT consistent'}`, [cut.note],
              cut.isConsistent ? '' : 'wrong'));
            if (cut.underWay.length) beside.push(...folded('on their way across the cut', messages(cut.underWay)));
            if (cut.uncaused.length) {
              beside.push(...folded('received before the cut, sent after it', messages(cut.uncaused), 'wrong'));
            }
          });
          $('beside').replaceChildren(...beside);
        }

        function follow() {
          const box = $('diagram'), place = x(current) - box.scrollLeft;
          if (place < LEFT + 40 || place > box.clientWidth - 60) box.scrollLeft = x(current) - box.clientWidth / 2;
          const row = y(run.events[current].process) - box.scrollTop;
          if (row < TOP + 20 || row > box.clientHeight - 40) {
            box.scrollTop = y(run.events[current].process) - box.clientHeight / 2;
          }
        }

        // For who adds to the page: called when another event is the current one.
        let onMove = () => {};

        function go(index) {
          if (index >= length() && index < run.events.length) isFolded = false;
          current = Math.max(0, Math.min(length() - 1, index));
          $('scrub').max = length() - 1;
          $('scrub').value = current;
          $('more').hidden = !isLong;
          $('more').textContent = isFolded ? `… ${run.events.length - length()} more` : 'fold the end';
          // There is nothing to scroll before the diagram is there.
          draw();
          const scrolled = $('diagram').scrollLeft;
          follow();
          if ($('diagram').scrollLeft !== scrolled) draw();
          tell();
          showStory();
          onMove();
        }

        function play(on) {
          if (timer) clearInterval(timer);
          timer = on ? setInterval(() => {
            if (current + 1 >= length()) return play(false);
            go(current + 1);
          }, 420) : null;
          $('play').textContent = on ? 'stop' : 'play';
          $('play').setAttribute('aria-label', on ? 'Stop' : 'Play');
        }

        function legend() {
          const has = kind => run.events.some(event => event.kind === kind);
          const isWrong = run.cuts.some(cut => !cut.isConsistent);
          const dot = kind => [element('circle', { class: `event ${kind}`, cx: 12, cy: 10, r: 6 })];
          const ring = kind => [...dot(''), element('circle', { class: `ring ${kind}`, cx: 12, cy: 10, r: 8.5 })];
          const line = kind => [element('line', { class: `message ${kind}`, x1: 1, x2: 23, y1: 10, y2: 10 })];
          const cut = kind => [element('polyline', { class: `cut ${kind}`, points: '12,2 12,18' })];
          const isPlain = kind => run.events.some(event => event.kind === kind && !event.outlook);
          const kindOf = place => run.messages.find(message => message.line === place).kind;
          const items = [
            [isPlain('step'), dot('step'), 'a step'],
            ...Object.keys(outlooks).map(kind => [run.events.some(event => event.outlook === kind), dot(kind), outlooks[kind]]),
            [isPlain('milestone'), dot('milestone'), 'what the run is about'],
            [has('violation'), dot('violation'), run.notes.verdict && run.isKept === false ? run.notes.verdict : 'a violation'],
            [isPlain('crash'), dot('crash'), 'a crash or another fault'],
            [isOrdered(), ring('past'), 'happened before the current event'], [isOrdered(), ring('future'), 'happens after it'],
            ...run.lines.map((it, place) => [true, line(`${kindOf(place)} ${it.style}`), it.name]),
            [run.cuts.length > 0, cut(''), 'a cut'], [isWrong, cut('wrong'), 'a cut that is not consistent'],
            [run.cuts.some(it => it.underWay.length), line('crossing'), 'on its way across the cut'],
            [isWrong, line('uncaused'), 'received before the cut, sent after it'],
            [true, null, '← → one event · Home End · space plays · e lists the events'],
          ];
          $('legend').replaceChildren(...items.filter(item => item[0]).map(([_, forms, words]) => {
            const item = document.createElement('span'), picture = element('svg', { width: 24, height: 20 });
            if (forms) picture.append(...forms), item.append(picture);
            item.append(words);
            return item;
          }));
          const chosen = $('kinds').value, phases = [...new Set(run.lines.map(it => it.phase))];
          $('kinds').replaceChildren(new Option('all messages', ''),
            ...phases.map(phase => new Option(phase, phase, false, phase === chosen)));
        }

        $('scrub').addEventListener('input', event => go(+event.target.value));
        $('zoom').addEventListener('input', event => { column = +event.target.value; isZoomed = true; go(current); });
        $('kinds').addEventListener('change', draw);
        $('first').addEventListener('click', () => go(0));
        $('back').addEventListener('click', () => go(current - 1));
        $('forward').addEventListener('click', () => go(Math.min(current + 1, length() - 1)));
        $('last').addEventListener('click', () => go(length() - 1));
        $('more').addEventListener('click', () => { isFolded = !isFolded; go(current); });
        $('play').addEventListener('click', () => play(!timer));
        $('diagram').addEventListener('scroll', () => requestAnimationFrame(draw));
        window.addEventListener('resize', () => go(current));
        document.addEventListener('keydown', event => {
          if (event.target.matches('select, #zoom, input:not([type=range], [type=checkbox])')) return;
          const moves = { ArrowRight: Math.min(current + 1, length() - 1), ArrowLeft: current - 1, Home: 0,
            End: length() - 1, PageDown: Math.min(current + 20, length() - 1), PageUp: current - 20 };
          if (event.ctrlKey || event.metaKey || event.altKey) return;
          if (event.target.id === 'story') Object.assign(moves, { ArrowDown: moves.ArrowRight, ArrowUp: moves.ArrowLeft });
          if (event.key === 'e') $('tell').click();
          else if (event.key in moves) { event.preventDefault(); go(moves[event.key]); }
          else if (event.key === ' ' && !['BUTTON', 'SUMMARY'].includes(event.target.tagName)) {
            event.preventDefault();
            play(!timer);
          }
        });
        // The address of a steered run changes with every step.
        document.querySelector('#picture[href^="?"]')?.addEventListener('click', event => {
          event.target.search = `${location.search}&format=svg`;
        });
        $('legendbox').open = !isSmall();
        legend();
        const asked = +(new URLSearchParams(location.search).get('event') || location.hash.slice(1));
        go(asked > 0 ? Math.min(asked, run.events.length) - 1 : 0);
        """#
}
